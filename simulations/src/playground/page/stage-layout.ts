/**
 * Where each part of a frame is drawn. The labels of links avoid the nodes and clients, and those of messages avoid all
 * of these. Stateless.
 */
import type { Endpoint, Frame, Message, NodeState } from '../frame.ts';
import { ANY_NODE } from '../plan.ts';
import type { Label, Point, Shape } from './label-space.ts';
import { labelOf, LabelSpace } from './label-space.ts';

type Ends = readonly [Point, Point];

export interface PlacedNode {
  readonly state: NodeState;
  readonly at: Point;
  /** The angle at which a leader wears its crown. */
  readonly crownDegrees: number | undefined;
}

export interface PlacedLink {
  readonly node: number;
  readonly other: number;
  readonly ends: Ends;
  readonly fault: 'cut' | 'slow' | '';
  readonly label: Label | undefined;
  /** A mark at each end that suspects the other. */
  readonly suspicions: readonly Label[];
}

export interface PlacedMessage {
  readonly message: Message;
  readonly at: Point;
  readonly isLost: boolean;
  /** The message's label. Undefined for a background message, or if the picture is full. */
  readonly label: Label | undefined;
}

interface StageLayout {
  readonly viewBox: string;
  readonly nodes: readonly PlacedNode[];
  /** Each client's label, and the place of its node if it reaches only one. */
  readonly clients: readonly { readonly label: Label; readonly via: Point | undefined }[];
  readonly links: readonly PlacedLink[];
  readonly messages: readonly PlacedMessage[];
}

export const NODE_RADIUS = 29;
/** The distance from a node's centre to its crown's. */
export const CROWN_DISTANCE = NODE_RADIUS + 4;
const CROWN_SIZE = 28;
/** The half axes of the ellipses of the nodes and of their clients. */
const NODES: Point = [150, 112];
const CLIENTS: Point = [216, 170];
const ROUTING_CLIENT: Point = [-200, -160];
const BOUNDS = { left: -242, top: -186, right: 242 };
/** The fraction of its path at which a lost message stops. */
const LOST_AT = 0.45;
/** The pixels per unit below which the labels of messages stop shrinking with the picture. */
const LEGIBLE_SCALE = 0.7;
const ZOOM_MAX = 1.8;

export function stageLayout(frame: Frame, [widthPx, heightPx]: Point): StageLayout {
  const onEllipse = (node: number, [width, height]: Point): Point => {
    const angle = (2 * Math.PI * (node - 1)) / frame.nodes.length;
    return [width * Math.sin(angle), -height * Math.cos(angle)];
  };
  const placeOf = ({ isClient, number }: Omit<Endpoint, 'name'>): Point =>
    isClient && number === ANY_NODE ? ROUTING_CLIENT : onEllipse(number, isClient ? CLIENTS : NODES);
  const bottom = Math.max(...frame.nodes.map(({ node }) => onEllipse(node, CLIENTS)[1])) + 18;
  const [width, height] = [BOUNDS.right - BOUNDS.left, bottom - BOUNDS.top];
  const zoom = Math.min(ZOOM_MAX, Math.max(1, LEGIBLE_SCALE / Math.min(widthPx / width, heightPx / height)));

  const nodes = frame.nodes.map((state) => placeNode(state, onEllipse(state.node, NODES)));
  const clients = Array.from(clientNames(frame), ([number, name]) => ({
    label: labelOf(name, placeOf({ isClient: true, number }), 24),
    via: number === ANY_NODE ? undefined : onEllipse(number, NODES),
  }));
  const space = new LabelSpace({ ...BOUNDS, bottom }, [
    ...nodes.flatMap(shapesOf),
    ...clients.map(({ label }) => label),
  ]);
  const links = nodes.flatMap((a, index) => nodes.slice(index + 1).map((b) => placeLink(frame, a, b, space)));
  const messages = frame.messages.flatMap((message) => {
    const { at, isLost } = flightOf(message, frame.atMs, [placeOf(message.from), placeOf(message.to)]);
    const label = message.isBackground ? undefined : space.place(labelOf(message.label, at, 19, zoom));
    return isLost && message.isBackground ? [] : { message, at, isLost, label };
  });
  return { viewBox: `${BOUNDS.left} ${BOUNDS.top} ${width} ${height}`, nodes, clients, links, messages };
}

function clientNames({ clients, messages }: Frame): Map<number, string> {
  const names = new Map(clients.map((via) => [via, via === ANY_NODE ? 'client' : `c${via}`]));
  for (const end of messages.flatMap(({ from, to }) => [from, to])) if (end.isClient) names.set(end.number, end.name);
  return names;
}

function placeNode(state: NodeState, at: Point): PlacedNode {
  // A deposed leader's crown slips outwards, away from the links.
  const degrees = state.isDeposed ? (at[0] < 0 ? -40 : 40) : 0;
  return { state, at, crownDegrees: state.role === 'leader' && state.status !== 'down' ? degrees : undefined };
}

function shapesOf({ at, crownDegrees }: PlacedNode): Shape[] {
  const body = { at, width: 2 * NODE_RADIUS, height: 2 * NODE_RADIUS };
  if (crownDegrees === undefined) return [body];
  const angle = (crownDegrees * Math.PI) / 180;
  const crown: Point = [at[0] + CROWN_DISTANCE * Math.sin(angle), at[1] - CROWN_DISTANCE * Math.cos(angle)];
  return [body, { at: crown, width: CROWN_SIZE, height: CROWN_SIZE }];
}

function placeLink({ links }: Frame, a: PlacedNode, b: PlacedNode, space: LabelSpace): PlacedLink {
  const [node, other] = [a.state.node, b.state.node];
  const forth = links.find(({ from, to }) => from === node && to === other);
  const back = links.find(({ from, to }) => from === other && to === node);
  const [cut, secondCut] = [forth, back].filter((link) => link?.isCut);
  const text = secondCut ? '✕' : cut ? `✕ n${cut.from} to n${cut.to}` : forth && `+${forth.delayMs} ms`;
  const mark = (near: PlacedNode, far: PlacedNode): Label | undefined => {
    const at = between(near.at, far.at, (NODE_RADIUS + 15) / distance(near.at, far.at));
    return near.state.suspects.includes(far.state.node) ? space.place(labelOf('?', at, 17)) : undefined;
  };
  return {
    node,
    other,
    ends: [a.at, b.at],
    fault: cut ? 'cut' : forth ? 'slow' : '',
    suspicions: [mark(a, b), mark(b, a)].filter((label) => label !== undefined),
    label: text === undefined ? undefined : space.place(labelOf(text, between(a.at, b.at, 0.44), 16)),
  };
}

function flightOf({ sentMs, arrivesMs, loss }: Message, atMs: number, [a, b]: Ends): { at: Point; isLost: boolean } {
  const progress = (atMs - sentMs) / (arrivesMs - sentMs);
  const isLost = loss !== undefined && progress > LOST_AT;
  const length = distance(a, b);
  const margin = NODE_RADIUS / length;
  const [x, y] = between(a, b, margin + (isLost ? LOST_AT : progress) * (1 - 2 * margin));
  // Messages keep to the right, so that the two directions do not cover each other.
  return { at: [x - (7 * (b[1] - a[1])) / length, y + (7 * (b[0] - a[0])) / length], isLost };
}

function between([ax, ay]: Point, [bx, by]: Point, fraction: number): Point {
  return [ax + fraction * (bx - ax), ay + fraction * (by - ay)];
}

function distance([ax, ay]: Point, [bx, by]: Point): number {
  return Math.hypot(bx - ax, by - ay);
}
