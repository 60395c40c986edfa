/** Each node's role, ballot and log, and the ring if there are several partitions. */
import type { JSX } from 'preact';
import { hueOf, NodeChip } from '@kvorum/dashboard/app';
import type { Frame, Ring } from '../frame.ts';
import type { Key } from '../plan.ts';

export function Replicas({ frame: { nodes, links } }: { readonly frame: Frame }): JSX.Element {
  const hasLog = nodes.some(({ cells }) => cells.some(({ state }) => state !== 'stored'));
  return (
    <div>
      <ul class="replicas" aria-label="Nodes">
        {nodes.map(({ node, status, role, ballot, cells }) => (
          <li key={node} class={`${hueOf(node)} ${status}`}>
            <NodeChip node={node} isDown={status === 'down'} />
            <span class="role">
              <b>{status === 'down' ? status : status === 'paused' ? `${role}, paused` : role}</b>
              <span class="muted">{ballot}</span>
            </span>
            <ol>
              {cells.map(({ position, text, state }, index) => (
                <li key={index} class={`cell ${state}`}>
                  <small>{position}</small>
                  <bdi>{text}</bdi>
                  <span class="visually-hidden">, {state}</span>
                </li>
              ))}
            </ol>
            <span class="visually-hidden">
              {links.flatMap(({ from, to, isCut, delayMs }) =>
                from === node ? `Its link to n${to} is ${isCut ? 'cut' : `${delayMs} ms slower`}. ` : [],
              )}
            </span>
          </li>
        ))}
      </ul>
      {hasLog && (
        <p class="legend muted" aria-hidden="true">
          Log entries: <span class="cell hue-7 decided">decided</span>{' '}
          <span class="cell hue-7 accepted">only accepted</span>
        </p>
      )}
    </div>
  );
}

export function RingView({
  ring: { partitions, keys },
  shownKey,
}: {
  readonly ring: Ring;
  readonly shownKey: Key;
}): JSX.Element {
  const shown = keys.find(({ key }) => key === shownKey)?.partition;
  const at = (turn: number, radius: number): [number, number] => [
    radius * Math.sin(2 * Math.PI * turn),
    -radius * Math.cos(2 * Math.PI * turn),
  ];
  return (
    <div class="ring">
      <svg viewBox="-60 -60 120 120" role="img" aria-label="The hash ring">
        {partitions.map((_, index) => {
          const [from, middle, to] = [0.02, 0.5, 0.98].map((share) => (index + share) / partitions.length) as [
            number,
            number,
            number,
          ];
          const [x, y] = at(middle, 22);
          return (
            <g key={index} class={index + 1 === shown ? 'shown' : ''}>
              <path d={`M${at(from, 38).join(' ')}A38 38 0 0 1 ${at(to, 38).join(' ')}`} />
              <text x={x} y={y}>
                {index + 1}
              </text>
            </g>
          );
        })}
        {keys.map(({ key, turn }) => {
          const [x, y] = at(turn, 52);
          return (
            <text key={key} x={x} y={y}>
              {key}
            </text>
          );
        })}
      </svg>
      <ol>
        {partitions.map((members, index) => (
          <li key={index} class={index + 1 === shown ? '' : 'muted'}>
            Partition {index + 1} is on{' '}
            {members
              .toSorted((a, b) => a - b)
              .map((node) => `n${node}`)
              .join(', ')}
            {keys.flatMap(({ key, partition }) => (partition === index + 1 ? ` · ${key}` : []))}
            {index + 1 === shown && <b> (shown)</b>}
          </li>
        ))}
      </ol>
    </div>
  );
}
