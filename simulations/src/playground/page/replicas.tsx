/** Each node's role, ballot and log, and the ring if there are several partitions. */
import type { JSX } from 'preact';
import type { Frame, Ring } from '../frame.ts';
import type { Key } from '../plan.ts';

export function Replicas({ frame: { nodes, links } }: { readonly frame: Frame }): JSX.Element {
  const hasLog = nodes.some(({ cells }) => cells.some(({ state }) => state !== 'stored'));
  return (
    <div class="logs">
      <ul class="replicas" aria-label="Nodes">
        {nodes.map(({ node, status, role, ballot, hue, isDeposed, suspects, cells }) => (
          <li key={node} class={`hue-${hue} ${status} ${isDeposed ? 'deposed' : ''}`}>
            <span class={status === 'down' ? 'chip down' : 'chip'}>n{node}</span>
            <span class="role">
              <b>
                {status === 'down' ? status : `${isDeposed ? 'deposed' : role}${status === 'paused' ? ', paused' : ''}`}
              </b>
              <span class="muted">{ballot}</span>
            </span>
            <ol>
              {cells.map(({ position, text, state, ...origin }, index) => (
                <li
                  key={index}
                  class={`cell hue-${origin.hue} ${state}`}
                  title={origin.ballot && `${text}, proposed in ${origin.ballot}`}
                >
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
              {suspects.map((peer) => `It suspects n${peer}. `)}
            </span>
          </li>
        ))}
      </ul>
      <p class="legend muted" aria-hidden="true">
        {hasLog && (
          <span>
            <span class="cell hue-7 decided">decided</span> <span class="cell hue-7 accepted">only accepted</span>
          </span>
        )}
        <span>One colour per {nodes.some(({ role }) => /^(replica|no quorum)$/.test(role)) ? 'writer' : 'ballot'}</span>
        <span>
          <b class="suspicion">?</b> suspects the link's other end
        </span>
      </p>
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
  const at = (position: number, radius: number): [number, number] => [
    radius * Math.sin(2 * Math.PI * position),
    -radius * Math.cos(2 * Math.PI * position),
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
        {keys.map(({ key, position }) => {
          const [x, y] = at(position, 52);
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
