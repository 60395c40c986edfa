/**
 * The actions of a node or a link, shown where it was clicked. The menu holds the keyboard's focus, and closes when it
 * loses it.
 */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Frame } from '../frame.ts';
import type { Action } from '../plan.ts';
import { DELAY_MS_MAX } from '../plan.ts';
import { JOINING } from './controls.tsx';
import { Button } from './fields.tsx';

/** A node, or its link to `other`. `x` and `y` place the menu, in pixels from the picture's top left corner. */
export interface Selection {
  readonly node: number;
  readonly other?: number;
  readonly x: number;
  readonly y: number;
}

interface Props {
  readonly frame: Frame;
  readonly selection: Selection;
  readonly canJoin: boolean;
  readonly act: (action: Action) => void;
  readonly onSelect: (selection: Selection | undefined) => void;
}

const DELAY_STEP_MS = 30;

export function ActionMenu(props: Props): JSX.Element {
  const { selection, act, onSelect } = props;
  const { node, other, x, y } = selection;
  const menu = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    menu.current?.focus({ preventScroll: true });
    menu.current?.scrollIntoView({ block: 'nearest' });
  }, [selection]);
  const close = (): void => {
    menu.current?.parentElement?.querySelector<SVGElement>(`[data-node=n${node}]`)?.focus({ preventScroll: true });
    onSelect(undefined);
  };
  const actAndClose = (action: Action): void => {
    act(action);
    close();
  };
  const openLink = (link: Selection | undefined): void => {
    // The pressed button is about to be removed, and the focus must not leave with it.
    menu.current?.focus();
    onSelect(link);
  };
  const title = other === undefined ? `Node n${node}` : `Link between n${node} and n${other}`;
  return (
    <div
      ref={menu}
      class="card row menu"
      role="dialog"
      aria-label={title}
      tabIndex={-1}
      style={{ '--x': `${x}px`, '--y': `${y}px` }}
      onKeyDown={({ key }) => key === 'Escape' && close()}
      onFocusOut={({ currentTarget, relatedTarget }) =>
        currentTarget.contains(relatedTarget as Node | null) || onSelect(undefined)
      }
    >
      <b>{title}</b>
      {other === undefined ? (
        <NodeActions {...props} act={actAndClose} onSelect={openLink} />
      ) : (
        <LinkActions {...props} act={actAndClose} other={other} />
      )}
    </div>
  );
}

function NodeActions({ frame: { nodes }, selection, canJoin, act, onSelect }: Props): JSX.Element {
  const { node } = selection;
  const status = nodes[node - 1]?.status;
  return (
    <>
      <Button class="danger" onPress={status !== 'down' && (() => act({ type: 'kill', node }))}>
        Kill
      </Button>
      <Button onPress={() => act({ type: 'restart', node })}>Restart</Button>
      <Button onPress={status !== 'down' && (() => act({ type: status === 'paused' ? 'resume' : 'pause', node }))}>
        {status === 'paused' ? 'Resume' : 'Pause'} node
      </Button>
      <Button onPress={() => act({ type: 'isolate', node })}>Isolate</Button>
      <Button onPress={canJoin && (() => act({ type: 'replace', node }))} title={JOINING}>
        Replace
      </Button>
      <div class="row" role="group" aria-label="Links">
        <span class="muted">Link</span>
        {nodes
          .filter((each) => each.node !== node)
          .map(({ node: other }) => (
            <Button key={other} onPress={() => onSelect({ ...selection, other })}>
              to n{other}
            </Button>
          ))}
      </div>
    </>
  );
}

function LinkActions({ frame, selection: { node }, other, act }: Props & { readonly other: number }): JSX.Element {
  const { delayMs = 0 } = frame.links.find(({ from, to }) => from === node && to === other) ?? {};
  const longerMs = Math.min(DELAY_MS_MAX, 3 * delayMs || DELAY_STEP_MS);
  return (
    <>
      <Button class="danger" onPress={() => act({ type: 'cut', node, other })}>
        Cut
      </Button>
      <Button onPress={() => act({ type: 'delay', node, other, ms: longerMs })}>Delay {longerMs} ms</Button>
      <Button onPress={() => act({ type: 'repair', node, other })}>Repair</Button>
      <Button onPress={() => act({ type: 'cut-one-way', node, other })}>
        Cut n{node} → n{other}
      </Button>
      <Button onPress={() => act({ type: 'cut-one-way', node: other, other: node })}>
        Cut n{other} → n{node}
      </Button>
    </>
  );
}
