/**
 * The top of the page: the lesson, the shape of the cluster, and sharing.
 *
 * State: whether sharing is open, what happened there, and whether a narrow screen shows the shape.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { protocolNames } from '@kvorum/common';
import { useTheme } from '@kvorum/dashboard/app';
import { lessons } from '../lessons.ts';
import type { Plan } from '../plan.ts';
import { NODES_MAX, NODES_MIN, PARTITIONS } from '../plan.ts';
import { Button, Choice, PROTOCOL_TITLES } from './fields.tsx';
import type { Session } from './session.ts';
import { configured, fragmentOf, opened, started } from './session.ts';

export interface SessionProps {
  readonly session: Session;
  readonly update: (change: (session: Session) => Session) => void;
}

const NODES = Array.from({ length: NODES_MAX - NODES_MIN + 1 }, (_, index) => NODES_MIN + index);

export function Setup({ session, update }: SessionProps): JSX.Element {
  const [theme, setTheme] = useTheme();
  const [isSharing, setSharing] = useState(false);
  const [isUnfolded, setUnfolded] = useState(false);
  const { plan, beside } = session.run;
  const configure = (changes: Partial<Plan>): void => update((now) => configured(now, changes, beside));
  return (
    <header class="row setup">
      <h1>
        Kvorum <span class="muted">playground</span>
      </h1>
      <Choice
        label="Lesson"
        value={session.lesson}
        options={[undefined, ...lessons]}
        textOf={(lesson) => (lesson === undefined ? 'None: free play' : `${lesson.id}. ${lesson.title}`)}
        onChoose={(lesson) => update(() => started(lesson))}
      />
      <button type="button" class="small unfold" aria-expanded={isUnfolded} onClick={() => setUnfolded(!isUnfolded)}>
        Cluster
      </button>
      <div class={isUnfolded ? 'row shape' : 'row shape folded'}>
        <Choice
          label="Protocol"
          value={plan.protocol}
          options={protocolNames}
          textOf={(name) => PROTOCOL_TITLES[name]}
          onChoose={(protocol) => configure({ protocol })}
        />
        <Choice
          label="Beside"
          value={beside}
          options={[undefined, ...protocolNames]}
          textOf={(name) => (name === undefined ? 'None' : PROTOCOL_TITLES[name])}
          onChoose={(name) => update((now) => configured(now, {}, name))}
        />
        <Choice label="Nodes" value={plan.nodes} options={NODES} onChoose={(nodes) => configure({ nodes })} />
        <Choice<number>
          label="Partitions"
          value={plan.partitions}
          options={PARTITIONS}
          onChoose={(partitions) => configure({ partitions })}
        />
        <Button
          onPress={() => configure({ seed: (plan.seed % 9999) + 1 })}
          title="The same actions with other random timers"
        >
          Seed {plan.seed}
        </Button>
        <Button
          onPress={() =>
            update((now) => ({
              ...started(undefined),
              run: { ...now.run, plan: { ...plan, actions: [] }, atMs: started(undefined).run.atMs },
            }))
          }
        >
          Start over
        </Button>
      </div>
      <div class="row end">
        <button type="button" class="small" aria-expanded={isSharing} onClick={() => setSharing(!isSharing)}>
          Share
        </button>
        <Button onPress={() => setTheme(theme === 'dark' ? 'light' : 'dark')}>
          {theme === 'dark' ? 'Light' : 'Dark'} theme
        </Button>
      </div>
      {isSharing && <Sharing session={session} update={update} />}
    </header>
  );
}

function Sharing({ session, update }: SessionProps): JSX.Element {
  const [copied, setCopied] = useState<{ readonly link: string; readonly text: string }>();
  // The path of a file is private, and of no use to others.
  const link = (location.protocol === 'file:' ? '' : location.href.replace(/#.*/s, '')) + fragmentOf(session.run);
  // The link holds the time, so it is only stable while the run is paused.
  const pause = (): void => update((now) => ({ ...now, isPlaying: false }));
  const copy = async (): Promise<void> => {
    pause();
    await navigator.clipboard.writeText(link);
  };
  const open = (event: SubmitEvent & { currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    const { value } = event.currentTarget.elements[0] as HTMLInputElement;
    update((now) => opened(now, value));
  };
  return (
    <div class="card sharing">
      <div class="row">
        <label class="field wide">
          <span>This run</span>
          <input
            name="link"
            class="mono"
            readOnly
            value={link}
            onFocus={({ currentTarget }) => {
              currentTarget.select();
              pause();
            }}
          />
        </label>
        <Button
          onPress={() =>
            void copy()
              .then(
                () => 'Copied.',
                () => 'Select the link, and copy it.',
              )
              .then((text) => setCopied({ link, text }))
          }
        >
          Copy
        </Button>
        <span role="status">{copied?.link === link && copied.text}</span>
      </div>
      <form class="row" onSubmit={open}>
        <label class="field wide">
          <span>Paste a link</span>
          <input name="pasted" class="mono" autocomplete="off" />
        </label>
        <button class="small">Open</button>
      </form>
      <p class="muted">
        A link opens in any copy of this page. <code>kvorum simulate --link 'LINK'</code> replays it with all checkers,
        and <code>--report run.html</code> draws its space-time diagram.
      </p>
    </div>
  );
}
