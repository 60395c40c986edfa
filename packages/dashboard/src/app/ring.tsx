/**
 * The hash ring. Each partition is a sector: its leader in the wide band, and its other members in thin bands inside.
 * Sectors of one style share a path, so the number of elements does not grow with the number of partitions. State: the
 * place under the pointer.
 */
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { GroupView } from '../view/cluster-view.ts';
import { hueOf } from './badge.tsx';
import { plural } from './format.ts';
import { isServing } from './group-state.ts';

/** Radii, in the units of the view box. */
const EDGE = 170;
const NUMBERS = 160;
const LEADER_OUTER = 148;
const LEADER_INNER = 114;
const FOLLOWERS_INNER = 84;
const FOLLOWER_PITCH_MAX = 11;
/** With more partitions, a sector is too narrow for text. */
const LABELLED_MAX = 32;
/** With more partitions, a sector is too narrow for a gap or an outline. */
const SEPARATED_MAX = 128;

interface Props {
  /** The metadata group first. It has no place on the ring. */
  readonly groups: readonly GroupView[];
  readonly down: ReadonlySet<number>;
}

export function Ring({ groups, down }: Props): JSX.Element {
  const [pointedPlace, setPointedPlace] = useState<number>();
  const partitions = groups.slice(1);
  const count = partitions.length;
  const pointed = groups.find(({ id, place = id }) => place === pointedPlace);
  const paths = useMemo(() => [...bands(partitions, down)], [groups, down]);
  const failing = partitions.filter((group) => !isServing(group)).length;

  const point = ({ currentTarget, clientX, clientY }: PointerEvent & { currentTarget: Element }): void => {
    const { left, top, width, height } = currentTarget.getBoundingClientRect();
    const [x, y] = [clientX - left - width / 2, clientY - top - height / 2];
    const turns = (Math.atan2(x, -y) / (2 * Math.PI) + 1) % 1;
    setPointedPlace(Math.hypot(x, y) / (width / 2) < FOLLOWERS_INNER / EDGE ? 0 : 1 + Math.floor(turns * count));
  };
  const centre = pointed
    ? [
        pointed.id === 0 ? 'Metadata' : `Group ${pointed.id}`,
        leadership(pointed),
        pointed.members.map((node) => `n${node}`).join(' '),
      ]
    : [plural(count, 'partition'), ...summaryLines(groups, failing)];

  return (
    <>
      <svg
        class={count > SEPARATED_MAX ? 'ring dense' : 'ring'}
        viewBox={`${-EDGE} ${-EDGE} ${2 * EDGE} ${2 * EDGE}`}
        role="img"
        aria-label={`A ring of ${plural(count, 'partition')}, ${count - failing} serving. The table lists their leaders.`}
        onPointerMove={point}
        onPointerLeave={() => setPointedPlace(undefined)}
      >
        {paths.map(([style, path]) => (
          <path key={style} class={style} d={path} />
        ))}
        {pointed && pointed.id > 0 && (
          <path class="pointed" d={sector(pointed.place ?? pointed.id, count, LEADER_INNER, LEADER_OUTER)} />
        )}
        {count <= LABELLED_MAX && partitions.map((group) => <Labels key={group.id} group={group} count={count} />)}
        <text class="figure" y={-14}>
          {centre[0]}
        </text>
        <text y={11}>{centre[1]}</text>
        <text y={27}>{centre[2]}</text>
      </svg>
      <p class="muted">
        Leaders outside, followers inside
        {down.size > 0 && (count > SEPARATED_MAX ? '; gaps are down' : '; dashed ones are down')}
      </p>
    </>
  );
}

function Labels({
  group: { id, place = id, state, leader },
  count,
}: {
  readonly group: GroupView;
  readonly count: number;
}): JSX.Element {
  const turns = (place - 0.5) / count;
  const band = at(turns, (LEADER_INNER + LEADER_OUTER) / 2);
  return (
    <>
      <text {...at(turns, NUMBERS)}>{id}</text>
      {state !== 'ok' && (
        <text class="none" {...band}>
          ×
        </text>
      )}
      {state === 'ok' && leader > 0 && (
        <text class="leader" {...band}>
          n{leader}
        </text>
      )}
    </>
  );
}

function summaryLines([metadata, first, ...others]: readonly GroupView[], failing: number): string[] {
  if (failing > 0 || metadata === undefined) return [`${failing} not serving`];
  if (first !== undefined && others.length === 0) return [leadership(first), `metadata: ${leadership(metadata)}`];
  return ['plus the metadata group,', leadership(metadata)];
}

function leadership({ state, leader }: GroupView): string {
  if (state !== 'ok') return state;
  return leader > 0 ? `led by n${leader}` : 'leaderless protocol';
}

/** Path data by CSS class. */
function bands(partitions: readonly GroupView[], down: ReadonlySet<number>): Map<string, string> {
  const paths = new Map<string, string>();
  for (const { id, place = id, state, leader, members, move } of partitions) {
    const draw = (style: string, inner: number, outer: number): void =>
      void paths.set(style, (paths.get(style) ?? '') + sector(place, partitions.length, inner, outer));

    // Without a label, a failing partition stands out by its length.
    if (state !== 'ok') draw('failing', LEADER_INNER, partitions.length > LABELLED_MAX ? NUMBERS : LEADER_OUTER);
    else draw(leader > 0 ? hueOf(leader) : 'leaderless', LEADER_INNER, LEADER_OUTER);

    const incoming = move?.state === 'copying' ? move.members.filter((node) => !members.includes(node)) : [];
    const followers = [...members.filter((node) => state !== 'ok' || node !== leader), ...incoming];
    const pitch = Math.min(FOLLOWER_PITCH_MAX, (LEADER_INNER - FOLLOWERS_INNER) / followers.length);
    for (const [lane, node] of followers.entries()) {
      const style = down.has(node) ? 'missing' : `${incoming.includes(node) ? 'incoming' : 'follower'} ${hueOf(node)}`;
      const inner = LEADER_INNER - (lane + 1) * pitch;
      draw(style, inner, inner + 0.7 * pitch);
    }
  }
  return paths;
}

function sector(place: number, count: number, inner: number, outer: number): string {
  const halfGap = count > SEPARATED_MAX ? 0 : Math.min(1.5, 48 / count);
  const edge = (radius: number, isClockwise: boolean): string => {
    const half = (0.5 / count - halfGap / (2 * Math.PI * radius)) * (isClockwise ? 1 : -1);
    const [from, to] = [at((place - 0.5) / count - half, radius), at((place - 0.5) / count + half, radius)];
    return `${from.x} ${from.y}A${radius} ${radius} 0 ${Number(count === 1)} ${Number(isClockwise)} ${to.x} ${to.y}`;
  };
  return `M${edge(outer, true)}L${edge(inner, false)}Z`;
}

/** Clockwise from the top. */
function at(turns: number, radius: number): { readonly x: string; readonly y: string } {
  const angle = 2 * Math.PI * turns;
  return { x: (radius * Math.sin(angle)).toFixed(2), y: (-radius * Math.cos(angle)).toFixed(2) };
}
