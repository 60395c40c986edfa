/** The picture of a cluster: nodes on a circle, their links, the clients outside, and the messages in flight. A click selects. */
import type { JSX } from 'preact';
import type { Endpoint, Frame, LinkState, Message, NodeState } from '../frame.ts';
import { NEUTRAL_HUE } from '../frame.ts';
import { ANY_NODE } from '../plan.ts';
import type { Selection } from './action-menu.tsx';

interface Props {
  readonly frame: Frame;
  readonly selection: Selection | undefined;
  readonly inspected: number | undefined;
  readonly onSelect: (selection: Selection) => void;
  readonly onInspect: (id: number) => void;
}

type Point = readonly [x: number, y: number];

/** The half axes of the ellipses of the nodes and of their clients. */
const NODES: Point = [150, 112];
const CLIENTS: Point = [216, 170];
const NODE_RADIUS = 29;
const ROUTING_CLIENT: Point = [-200, -160];
const CROWN = 'M-11 5L-13 -7L-6 -2L0 -10L6 -2L13 -7L11 5Z';

export function Stage({ frame, selection, inspected, onSelect, onInspect }: Props): JSX.Element {
  const { nodes, links, messages, atMs } = frame;
  const onEllipse = (node: number, [width, height]: Point): Point => {
    const angle = (2 * Math.PI * (node - 1)) / nodes.length;
    return [width * Math.sin(angle), -height * Math.cos(angle)];
  };
  const placeOf = ({ isClient, number }: Omit<Endpoint, 'name'>): Point =>
    isClient && number === ANY_NODE ? ROUTING_CLIENT : onEllipse(number, isClient ? CLIENTS : NODES);
  const pairs = nodes.flatMap(({ node }) => nodes.slice(node).map(({ node: other }) => [node, other] as const));
  const clients = new Map(frame.clients.map((via) => [via, via === ANY_NODE ? 'client' : `c${via}`]));
  for (const end of messages.flatMap(({ from, to }) => [from, to])) if (end.isClient) clients.set(end.number, end.name);
  const bottom = Math.max(...nodes.map(({ node }) => onEllipse(node, CLIENTS)[1])) + 18;
  const select = (event: Event, chosen: Pick<Selection, 'node' | 'other'>, [x, y]: Point): void => {
    const { left = 0, top = 0 } = (event.currentTarget as Element).closest('svg')?.getBoundingClientRect() ?? {};
    onSelect({ ...chosen, x: x - left, y: y - top });
  };
  return (
    <svg
      class="stage"
      viewBox={`-242 -186 484 ${186 + bottom}`}
      role="group"
      aria-label="The nodes, their links, and the messages in flight. The lists that follow have the same facts."
    >
      {pairs.map(([node, other]) => (
        <Link
          key={`${node} ${other}`}
          ends={[onEllipse(node, NODES), onEllipse(other, NODES)]}
          states={[
            links.find(({ from, to }) => from === node && to === other),
            links.find(({ from, to }) => from === other && to === node),
          ]}
          suspicions={[nodes[node - 1]?.suspects.includes(other), nodes[other - 1]?.suspects.includes(node)]}
          isSelected={[node, other].every((end) => end === selection?.node || end === selection?.other)}
          onClick={(event) => select(event, { node, other }, [event.clientX, event.clientY])}
        />
      ))}
      {Array.from(clients, ([number, name]) => {
        const place = placeOf({ isClient: true, number });
        return (
          <g key={number} class="client">
            {number !== ANY_NODE && <path d={line(place, onEllipse(number, NODES))} />}
            <Pill at={place} text={name} height={24} />
          </g>
        );
      })}
      {nodes.map((state) => (
        <Node
          key={state.node}
          state={state}
          at={onEllipse(state.node, NODES)}
          isSelected={state.node === selection?.node && selection.other === undefined}
          onOpen={(event) => {
            const { right, top } = (event.currentTarget as Element).getBoundingClientRect();
            select(event, { node: state.node }, [right, top]);
          }}
        />
      ))}
      {messages
        .toSorted((a, b) => Number(b.isBackground) - Number(a.isBackground))
        .map((message) => (
          <Envelope
            key={message.id}
            message={message}
            atMs={atMs}
            hue={(message.from.isClient ? undefined : nodes[message.from.number - 1]?.hue) ?? NEUTRAL_HUE}
            ends={[placeOf(message.from), placeOf(message.to)]}
            isInspected={message.id === inspected}
            onClick={() => onInspect(message.id)}
          />
        ))}
    </svg>
  );
}

interface Clickable {
  readonly onClick: (event: MouseEvent) => void;
}

function Node({
  state: { node, status, role, hue, isDeposed },
  at: [x, y],
  isSelected,
  onOpen,
}: {
  state: NodeState;
  at: Point;
  isSelected: boolean;
  onOpen: (event: Event) => void;
}): JSX.Element {
  const rank = status !== 'down' && /^(leader|candidate)$/.test(role) ? [isDeposed ? 'deposed' : role] : [];
  const captions = status === 'up' ? rank : [...rank, status];
  const isOutside = /^(not in|spare|removed|joining|new)/.test(role);
  return (
    <g
      class={`node hue-${hue} ${captions.join(' ')} ${isOutside ? 'outside' : ''}`}
      transform={`translate(${x} ${y})`}
      role="button"
      data-node={`n${node}`}
      aria-haspopup="dialog"
      aria-expanded={isSelected}
      // SVG attributes are case-sensitive.
      tabindex={0}
      onClick={onOpen}
      onKeyDown={(event) => {
        if (event.key !== 'Enter' && event.key !== ' ') return;
        event.preventDefault();
        onOpen(event);
      }}
    >
      <circle class="selection" r={NODE_RADIUS + 6} />
      <circle class="body" r={NODE_RADIUS} />
      {role === 'leader' && status !== 'down' && (
        <path class="crown" d={CROWN} transform={`rotate(${isDeposed ? 40 : 0}) translate(0 ${-NODE_RADIUS - 4})`} />
      )}
      <text class="name" y={-6.5 * captions.length}>
        n{node}
      </text>
      {captions.map((caption, index) => (
        <text key={caption} class="caption" y={15 - 6 * captions.length + 12 * index}>
          {caption}
        </text>
      ))}
    </g>
  );
}

function Link({
  ends: [a, b],
  states: [forth, back],
  suspicions,
  isSelected,
  onClick,
}: Clickable & {
  ends: readonly [Point, Point];
  states: readonly (LinkState | undefined)[];
  /** Whether each end suspects the other. */
  suspicions: readonly (boolean | undefined)[];
  isSelected: boolean;
}): JSX.Element {
  const cuts = Number(forth?.isCut === true) + Number(back?.isCut === true);
  const [from, to] = back?.isCut === true ? [back.from, back.to] : [forth?.from, forth?.to];
  const text = cuts === 2 ? '✕' : cuts === 1 ? `✕ n${from} to n${to}` : forth && `+${forth.delayMs} ms`;
  const share = (NODE_RADIUS + 15) / Math.hypot(b[0] - a[0], b[1] - a[1]);
  const marks = [between(a, b, share), between(b, a, share)].filter((_, end) => suspicions[end]);
  return (
    <g class={`link ${cuts > 0 ? 'cut' : forth ? 'slow' : ''} ${isSelected ? 'selected' : ''}`} onClick={onClick}>
      <path class="target" d={line(a, b)} />
      <path d={line(a, b)} />
      {text !== undefined && <Pill at={between(a, b, 0.44)} text={text} height={16} />}
      {marks.map((at, index) => (
        <g key={index} class="suspicion">
          <Pill at={at} text="?" height={17} />
        </g>
      ))}
    </g>
  );
}

function Envelope({
  message,
  atMs,
  hue,
  ends: [a, b],
  isInspected,
  onClick,
}: Clickable & {
  message: Message;
  atMs: number;
  hue: number;
  ends: readonly [Point, Point];
  isInspected: boolean;
}): JSX.Element | null {
  const { sentMs, arrivesMs, loss, isBackground, label } = message;
  const progress = (atMs - sentMs) / (arrivesMs - sentMs);
  const isLost = loss !== undefined && progress > 0.45;
  if (isLost && isBackground) return null;
  const length = Math.hypot(b[0] - a[0], b[1] - a[1]);
  const margin = NODE_RADIUS / length;
  const [x, y] = between(a, b, margin + (isLost ? 0.45 : progress) * (1 - 2 * margin));
  // Messages keep to the right, so that the two directions do not cover each other.
  const at: Point = [x - (7 * (b[1] - a[1])) / length, y + (7 * (b[0] - a[0])) / length];
  return (
    <g class={`message hue-${hue} ${isLost ? 'lost' : ''} ${isInspected ? 'inspected' : ''}`} onPointerDown={onClick}>
      {isBackground ? <circle cx={at[0]} cy={at[1]} r={3.5} /> : <Pill at={at} text={label} height={19} />}
    </g>
  );
}

function Pill({ at: [x, y], text, height }: { at: Point; text: string; height: number }): JSX.Element {
  const width = Math.max(height, text.length * 8 + height / 2 + 2);
  return (
    <g transform={`translate(${x} ${y})`}>
      <rect x={-width / 2} y={-height / 2} width={width} height={height} rx={Math.min(height / 2, 9)} />
      <text>{text}</text>
    </g>
  );
}

function between([ax, ay]: Point, [bx, by]: Point, share: number): Point {
  return [ax + share * (bx - ax), ay + share * (by - ay)];
}

function line(a: Point, b: Point): string {
  return `M${a.join(' ')}L${b.join(' ')}`;
}
