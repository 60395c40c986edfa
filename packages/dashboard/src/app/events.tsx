/** Moves in progress, then recent elections and completed moves. */
import type { JSX } from 'preact';
import type { ClusterEvent, ClusterView } from '../view/cluster-view.ts';
import { NodeChip } from './badge.tsx';
import { formatTime, plural } from './format.ts';

const MOVES_SHOWN_MAX = 10;
const MOVE_STATES = ['copying', 'cancelled', 'planned'];

export function Events({ view: { events, groups } }: { readonly view: ClusterView }): JSX.Element {
  const moves = groups
    .flatMap(({ id, members, move }) => (move ? [{ id, from: members, ...move }] : []))
    .sort((a, b) => MOVE_STATES.indexOf(a.state) - MOVE_STATES.indexOf(b.state));
  return (
    <section class="card events" aria-labelledby="events-title">
      <header>
        <h2 id="events-title">Elections and moves</h2>
        {moves.length > 0 && <span class="muted">{plural(moves.length, 'move')} pending</span>}
      </header>
      <div class="scroll" tabIndex={0} role="group" aria-label="Events, newest first">
        {moves.length + events.length === 0 && <p class="empty">No recent elections or moves.</p>}
        <ol>
          {moves.slice(0, MOVES_SHOWN_MAX).map(({ id, from, members, state }) => (
            <li key={id}>
              <span>
                <span class="badge warn">{state}</span>
              </span>
              <p>
                Group <GroupId id={id} /> is moving <Change from={from} to={members} />
              </p>
            </li>
          ))}
          {events.map((event) => (
            <li key={event.id}>
              <time>{formatTime(event.atMs)}</time>
              <Description event={event} />
            </li>
          ))}
        </ol>
      </div>
    </section>
  );
}

function Description({ event }: { readonly event: ClusterEvent }): JSX.Element {
  if (event.type === 'move')
    return (
      <p>
        Group <GroupId id={event.group} /> moved <Change from={event.from} to={event.to} />
      </p>
    );
  return (
    <p>
      <NodeChip node={event.leader} /> leads group <GroupId id={event.group} />{' '}
      <span class="muted">· ballot {event.ballot}</span>
      <small class="muted">{event.reason}</small>
    </p>
  );
}

function GroupId({ id }: { readonly id: number }): JSX.Element {
  return <>{id === 0 ? '0 (metadata)' : id}</>;
}

/** Names only the members that differ. */
function Change({ from, to }: { readonly from: readonly number[]; readonly to: readonly number[] }): JSX.Element {
  const chips = (word: string, nodes: readonly number[], except: readonly number[]): JSX.Element | false => {
    const differing = nodes.filter((node) => !except.includes(node));
    return (
      differing.length > 0 && (
        <>
          {word}{' '}
          {differing.map((node) => (
            <NodeChip key={node} node={node} />
          ))}{' '}
        </>
      )
    );
  };
  return (
    <>
      {chips('from', from, to)}
      {chips('to', to, from)}
    </>
  );
}
