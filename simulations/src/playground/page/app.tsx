/** The page. State: the session, the key that is shown, and the speed. The URL's fragment follows the session. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Action, Key } from '../plan.ts';
import { plansOf } from '../plan.ts';
import { canJoin, Controls } from './controls.tsx';
import { LessonCard } from './lesson-card.tsx';
import { Pane } from './pane.tsx';
import { acted, movedTo, playedTo, started } from './session.ts';
import { Setup } from './setup.tsx';
import { Transport } from './transport.tsx';
import { addressed, useAddress } from './use-address.ts';
import { useFrames } from './use-frames.ts';
import { usePlayback } from './use-playback.ts';

export function App(): JSX.Element {
  const [session, update] = useState(() => addressed(started(undefined)));
  const [key, setKey] = useState<Key>('x');
  const [speed, setSpeed] = useState(1 / 50);
  const { run, isPlaying, notice } = session;
  const shown = useFrames(run, key);
  const frames = shown?.frames ?? [];
  const isCurrent = shown?.run === run;
  usePlayback(run.atMs, isPlaying && isCurrent && frames.length > 0 ? frames : undefined, speed, (atMs) =>
    update((now) => (now.run === run ? playedTo(now, atMs) : now)),
  );

  useAddress(session, update);

  const act = (action: Action): void => update((now) => acted(now, action));
  return (
    <>
      <Setup session={session} update={update} />
      <main aria-busy={isPlaying ? shown?.run.plan !== run.plan : !isCurrent}>
        {(notice ?? shown?.failure) !== undefined && (
          <p class="notice warn" role="alert">
            {notice ?? `The simulation has failed: ${shown?.failure}`}
          </p>
        )}
        <LessonCard session={session} update={update} />
        <div class="card toolbar">
          <Transport
            session={session}
            frames={isCurrent || isPlaying ? frames : []}
            speed={speed}
            onSpeed={setSpeed}
            onMove={(atMs) => update((now) => movedTo(now, atMs))}
            onPlaying={(playing) => update((now) => ({ ...now, isPlaying: playing }))}
          />
          <Controls run={run} frames={frames} shownKey={key} onKey={setKey} act={act} />
        </div>
        <div class={frames.length > 1 ? 'panes two' : 'panes'}>
          {shown === undefined && <p class="card muted">The simulator is starting.</p>}
          {shown &&
            frames.map((frame, index) => (
              <Pane
                key={index}
                protocol={plansOf(shown.run)[index]?.protocol ?? run.plan.protocol}
                frame={frame}
                shownKey={shown.key}
                isPlaying={isPlaying}
                canJoin={canJoin({ run, frames })}
                act={act}
                onInspect={() => update((now) => ({ ...now, isPlaying: false }))}
              />
            ))}
        </div>
      </main>
    </>
  );
}
