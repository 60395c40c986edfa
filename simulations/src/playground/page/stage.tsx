/** The picture of a cluster: nodes on a circle, their links, the clients outside, and the messages in flight. Its clicks are shortcuts. */
import type { JSX } from 'preact';
import { hueOf } from '@kvorum/dashboard/app';
import type { Endpoint, Frame, LinkState, Message, NodeState } from '../frame.ts';
import { ANY_NODE } from '../plan.ts';
import type { Selection } from './controls.tsx';

interface Props {
  readonly frame: Frame;
  readonly selection: Selection;
  readonly inspected: number | undefined;
  readonly onSelect: (selection: Selection) => void;
  readonly onInspect: (id: number) => void;
}

type Point = readonly [x: number, y: number];

/** The half axes of the ellipses of the nodes and of their clients. */
const NODES: Point = [165, 125];
const CLIENTS: Point = [240, 192];
const NODE_RADIUS = 29;
const ROUTING_CLIENT: Point = [-232, -185];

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
  return (
    <svg
      class="stage"
      viewBox={`-275 -210 550 ${210 + bottom}`}
      role="img"
      aria-label="The nodes, their links, and the messages in flight. The lists below have the same facts."
    >
      {pairs.map(([node, other]) => (
        <Link
          key={`${node} ${other}`}
          ends={[onEllipse(node, NODES), onEllipse(other, NODES)]}
          states={[
            links.find(({ from, to }) => from === node && to === other),
            links.find(({ from, to }) => from === other && to === node),
          ]}
          isSelected={[node, other].includes(selection.node) && [node, other].includes(selection.other)}
          onClick={() => onSelect(selection.node === other ? { node: other, other: node } : { node, other })}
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
          isSelected={state.node === selection.node}
          onClick={() =>
            onSelect({ node: state.node, other: state.node === selection.other ? selection.node : selection.other })
          }
        />
      ))}
      {messages
        .toSorted((a, b) => Number(b.isBackground) - Number(a.isBackground))
        .map((message) => (
          <Envelope
            key={message.id}
            message={message}
            atMs={atMs}
            ends={[placeOf(message.from), placeOf(message.to)]}
            isInspected={message.id === inspected}
            onClick={() => onInspect(message.id)}
          />
        ))}
    </svg>
  );
}

interface Clickable {
  readonly onClick: () => void;
}

function Node({
  state,
  at: [x, y],
  isSelected,
  onClick,
}: Clickable & { state: NodeState; at: Point; isSelected: boolean }): JSX.Element {
  const { node, status, role } = state;
  const caption = status === 'up' ? (/^(leader|candidate)$/.test(role) ? role : '') : status;
  const isOutside = /^(not in|spare|removed|joining|new)/.test(role);
  return (
    <g
      class={`node ${hueOf(node)} ${status} ${isOutside ? 'outside' : ''}`}
      transform={`translate(${x} ${y})`}
      onClick={onClick}
    >
      {isSelected && <circle class="selection" r={NODE_RADIUS + 10} />}
      {role === 'leader' && status !== 'down' && <circle class="crown" r={NODE_RADIUS + 4.5} />}
      <circle class="body" r={NODE_RADIUS} />
      <text class="name" y={caption === '' ? 0 : -6}>
        n{node}
      </text>
      <text class="caption" y={11}>
        {caption}
      </text>
    </g>
  );
}

function Link({
  ends: [a, b],
  states: [forth, back],
  isSelected,
  onClick,
}: Clickable & {
  ends: readonly [Point, Point];
  states: readonly (LinkState | undefined)[];
  isSelected: boolean;
}): JSX.Element {
  const cuts = Number(forth?.isCut === true) + Number(back?.isCut === true);
  const [from, to] = back?.isCut === true ? [back.from, back.to] : [forth?.from, forth?.to];
  const text = cuts === 2 ? '✕' : cuts === 1 ? `✕ n${from} to n${to}` : forth && `+${forth.delayMs} ms`;
  return (
    <g class={`link ${cuts > 0 ? 'cut' : forth ? 'slow' : ''} ${isSelected ? 'selected' : ''}`} onClick={onClick}>
      <path class="target" d={line(a, b)} />
      <path d={line(a, b)} />
      {text !== undefined && <Pill at={between(a, b, 0.44)} text={text} height={16} />}
    </g>
  );
}

function Envelope({
  message,
  atMs,
  ends: [a, b],
  isInspected,
  onClick,
}: Clickable & {
  message: Message;
  atMs: number;
  ends: readonly [Point, Point];
  isInspected: boolean;
}): JSX.Element | null {
  const { from, sentMs, arrivesMs, loss, isBackground, label } = message;
  const progress = (atMs - sentMs) / (arrivesMs - sentMs);
  const isLost = loss !== undefined && progress > 0.45;
  if (isLost && isBackground) return null;
  const length = Math.hypot(b[0] - a[0], b[1] - a[1]);
  const margin = NODE_RADIUS / length;
  const [x, y] = between(a, b, margin + (isLost ? 0.45 : progress) * (1 - 2 * margin));
  // Messages keep to the right, so that the two directions do not cover each other.
  const at: Point = [x - (7 * (b[1] - a[1])) / length, y + (7 * (b[0] - a[0])) / length];
  return (
    <g
      class={`message ${from.isClient ? 'hue-7' : hueOf(from.number)} ${isLost ? 'lost' : ''} ${isInspected ? 'inspected' : ''}`}
      onPointerDown={onClick}
    >
      {isBackground ? <circle cx={at[0]} cy={at[1]} r={3.5} /> : <Pill at={at} text={label} height={19} />}
    </g>
  );
}

function Pill({ at: [x, y], text, height }: { at: Point; text: string; height: number }): JSX.Element {
  const width = Math.max(height, text.length * 7.5 + height / 2 + 2);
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
