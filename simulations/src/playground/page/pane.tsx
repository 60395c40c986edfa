/** One protocol's run at the current time. State: the node or link whose menu is open. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ProtocolName } from '@kvorum/common';
import type { Frame, Message } from '../frame.ts';
import type { Action, Key } from '../plan.ts';
import type { Selection } from './action-menu.tsx';
import { ActionMenu } from './action-menu.tsx';
import { Choice, PROTOCOL_TITLES, seconds } from './fields.tsx';
import { Replicas, RingView } from './replicas.tsx';
import { Stage } from './stage.tsx';
import { Operations, Proof, VerdictBadge } from './verdict.tsx';

interface Props {
  readonly protocol: ProtocolName;
  readonly frame: Frame;
  readonly shownKey: Key;
  readonly inspectedId: number | null;
  readonly isPlaying: boolean;
  readonly canJoin: boolean;
  readonly act: (action: Action) => void;
  readonly onInspect: (id: number | null) => void;
  readonly onPause: () => void;
}

export function Pane(props: Props): JSX.Element {
  const { protocol, frame, shownKey, inspectedId, isPlaying, canJoin, act, onInspect, onPause } = props;
  const [selected, select] = useState<Selection>();
  // A step back in time can remove a node that had joined.
  const selection =
    selected && Math.max(selected.node, selected.other ?? 0) <= frame.nodes.length ? selected : undefined;
  const { verdict, ring, events, messages } = frame;
  const inspected = messages.find(({ id }) => id === inspectedId);
  return (
    <section class="card pane">
      <div class="card scene">
        <header>
          <h2>{PROTOCOL_TITLES[protocol]}</h2>
          <span class="verdict">
            <VerdictBadge verdict={verdict} />
          </span>
        </header>
        <div class="picture">
          <Stage
            frame={frame}
            selection={selection}
            inspected={inspected?.id}
            onSelect={select}
            onInspect={onInspect}
          />
          {selection && (
            <ActionMenu frame={frame} selection={selection} canJoin={canJoin} act={act} onSelect={select} />
          )}
        </div>
      </div>
      <div class="card details">
        <h3 class="protocol">{PROTOCOL_TITLES[protocol]}</h3>
        <p class="now" aria-live={isPlaying ? 'off' : 'polite'} tabIndex={0}>
          {inspected === undefined ? events[0]?.text : <Details message={inspected} />}
        </p>
        <div class="row inspect" onFocusIn={onPause}>
          <Choice
            label="Inspect"
            value={inspected}
            options={[undefined, ...messages.toSorted((a, b) => Number(a.isBackground) - Number(b.isBackground))]}
            textOf={(message) =>
              message === undefined
                ? `${messages.length} in flight`
                : `${message.from.name} → ${message.to.name}: ${message.label}`
            }
            onChoose={(message) => onInspect(message?.id ?? null)}
          />
          <span class="muted end small">
            Trace hash <code class="hash">{frame.traceHash}</code>
          </span>
        </div>
        <Replicas frame={frame} />
        <div class="history">
          {verdict.type === 'violation' && <Proof proof={verdict.proof} />}
          {ring !== undefined && ring.partitions.length > 1 && <RingView ring={ring} shownKey={shownKey} />}
          <h3>Operations</h3>
          <Operations operations={frame.operations} />
          <h3>Events</h3>
          <ol class="events" aria-label="Events, newest first" tabIndex={0}>
            {events.map(({ atMs, kind, text }, index) => (
              <li key={index} class={kind}>
                <span class="mono muted">{seconds(atMs)}</span>
                <span>{text}</span>
              </li>
            ))}
          </ol>
        </div>
      </div>
    </section>
  );
}

function Details({
  message: { from, to, sentMs, arrivesMs, loss, parts, explanation },
}: {
  readonly message: Message;
}): JSX.Element {
  return (
    <>
      <b>
        {from.name} → {to.name}
      </b>
      , sent at {seconds(sentMs)}, {loss === undefined ? `arrives at ${seconds(arrivesMs)}` : `is lost because ${loss}`}
      : <code>{parts.join('; ')}</code>. {explanation}
    </>
  );
}
