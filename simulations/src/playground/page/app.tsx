/**
 * The page. State: the session, the speed, and whether a phone shows all controls during a
 * lesson. The URL's fragment follows the session.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Action } from '../plan.ts';
import { plansOf } from '../plan.ts';
import { canJoin, Controls } from './controls.tsx';
import { LessonCard } from './lesson-card.tsx';
import { Pane } from './pane.tsx';
import { acted, movedTo, playedTo, started, viewOf, withInspected, withKey } from './session.ts';
import { Setup } from './setup.tsx';
import { Transport } from './transport.tsx';
import { addressed, useAddress } from './use-address.ts';
import { useFrames } from './use-frames.ts';
import { usePlayback } from './use-playback.ts';
import { useSlowWait } from './use-slow-wait.ts';

export function App(): JSX.Element {
  const [session, update] = useState(() => addressed(started(undefined)));
  const [speed, setSpeed] = useState(1 / 50);
  const [showsAllControls, setShowsAllControls] = useState(false);
  const { run, isPlaying, notice } = session;
  const { key, inspected } = viewOf(session);
  const shown = useFrames(session);
  const frames = shown?.frames ?? [];
  const isCurrent = shown?.session.run === run;
  const isComputing = useSlowWait(!isCurrent);
  // Playback always waits for its next frame, which does not make the page busy.
  const isPlayingOn = isPlaying && shown?.session.run.plan === run.plan;
  const isBusy = isComputing || (!isCurrent && !isPlayingOn);
  usePlayback(run.atMs, isPlaying && isCurrent && frames.length > 0 ? frames : undefined, speed, (atMs) =>
    update((now) => (now.run === run ? playedTo(now, atMs) : now)),
  );

  useAddress(session, update);

  const isCompact = session.lesson !== undefined && !showsAllControls;
  const act = (action: Action): void => update((now) => acted(now, action));
  return (
    <>
      <Setup session={session} update={update} />
      {/* Screen readers hold back what changes inside a busy element, so the status stands outside it. */}
      <p class="computing" role="status">
        {isComputing && <span>Computing…</span>}
      </p>
      <main class={isCompact ? 'compact' : undefined} aria-busy={isBusy}>
        {(notice ?? shown?.failure) !== undefined && (
          <p class="notice warn" role="alert">
            {notice ?? `The simulation has failed: ${shown?.failure}`}
          </p>
        )}
        <LessonCard session={session} drawn={shown?.session ?? session} update={update}>
          <button
            type="button"
            class="small unfold end"
            aria-expanded={showsAllControls}
            onClick={() => setShowsAllControls(!showsAllControls)}
          >
            {showsAllControls ? 'Less' : 'More'}
          </button>
        </LessonCard>
        <div class="card toolbar">
          <Transport
            session={session}
            frames={isCurrent || isPlaying ? frames : []}
            speed={speed}
            onSpeed={setSpeed}
            onMove={(atMs) => update((now) => movedTo(now, atMs))}
            onPlaying={(playing) => update((now) => ({ ...now, isPlaying: playing }))}
          />
          <Controls
            run={run}
            frames={frames}
            shownKey={key}
            onKey={(chosen) => update((now) => withKey(now, chosen))}
            act={act}
          />
        </div>
        <div class={frames.length > 1 ? 'panes two' : 'panes'}>
          {shown === undefined && <p class="card muted">The simulator is starting.</p>}
          {shown &&
            frames.map((frame, index) => (
              <Pane
                key={index}
                protocol={plansOf(shown.session.run)[index]?.protocol ?? run.plan.protocol}
                frame={frame}
                shownKey={viewOf(shown.session).key}
                inspectedId={inspected[index] ?? null}
                isPlaying={isPlaying}
                canJoin={canJoin({ run, frames })}
                act={act}
                onInspect={(id) => update((now) => withInspected(now, index, id))}
                onPause={() => update((now) => ({ ...now, isPlaying: false }))}
              />
            ))}
        </div>
      </main>
    </>
  );
}
