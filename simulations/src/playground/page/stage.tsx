/**
 * The picture of a cluster: nodes on a circle, their links, the clients outside, and the messages in flight. A click
 * selects. State: its size.
 */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Frame } from '../frame.ts';
import { NEUTRAL_HUE } from '../frame.ts';
import type { Selection } from './action-menu.tsx';
import type { Label, Point } from './label-space.ts';
import type { PlacedLink, PlacedMessage, PlacedNode } from './stage-layout.ts';
import { CROWN_DISTANCE, NODE_RADIUS, stageLayout } from './stage-layout.ts';

interface Props {
  readonly frame: Frame;
  readonly selection: Selection | undefined;
  readonly inspected: number | undefined;
  readonly onSelect: (selection: Selection) => void;
  readonly onInspect: (id: number) => void;
}

const CROWN = 'M-11 5L-13 -7L-6 -2L0 -10L6 -2L13 -7L11 5Z';

export function Stage({ frame, selection, inspected, onSelect, onInspect }: Props): JSX.Element {
  const svg = useRef<SVGSVGElement>(null);
  const [sizePx, setSizePx] = useState<Point>([Infinity, Infinity]);
  useLayoutEffect(() => {
    const element = svg.current as SVGSVGElement;
    const observer = new ResizeObserver(() => setSizePx([element.clientWidth, element.clientHeight]));
    observer.observe(element.parentElement as Element);
    return () => observer.disconnect();
  }, []);
  const { viewBox, nodes, clients, links, messages } = stageLayout(frame, sizePx);
  const envelope = ({ message: { id, from }, isLost }: PlacedMessage, content: JSX.Element): JSX.Element => {
    const hue = (from.isClient ? undefined : frame.nodes[from.number - 1]?.hue) ?? NEUTRAL_HUE;
    return (
      <g
        key={id}
        class={`message hue-${hue} ${isLost ? 'lost' : ''} ${id === inspected ? 'inspected' : ''}`}
        onPointerDown={() => onInspect(id)}
      >
        {content}
      </g>
    );
  };
  const select = (chosen: Pick<Selection, 'node' | 'other'>, [x, y]: Point): void => {
    const { left = 0, top = 0 } = svg.current?.getBoundingClientRect() ?? {};
    onSelect({ ...chosen, x: x - left, y: y - top });
  };
  return (
    <svg
      class="stage"
      ref={svg}
      viewBox={viewBox}
      role="group"
      aria-label="The nodes, their links, and the messages in flight. The lists that follow have the same facts."
    >
      {links.map(({ node, other, ...link }) => (
        <Link
          key={`${node} ${other}`}
          {...link}
          isSelected={[node, other].every((end) => end === selection?.node || end === selection?.other)}
          onClick={(event) => select({ node, other }, [event.clientX, event.clientY])}
        />
      ))}
      {messages.map((each) => envelope(each, <Dot {...each} />))}
      {clients.map(({ label, via }) => (
        <g key={label.text} class="client">
          {via && <path d={line(label.at, via)} />}
          <Pill {...label} />
        </g>
      ))}
      {nodes.map(({ state, ...place }) => (
        <Node
          key={state.node}
          state={state}
          {...place}
          isSelected={state.node === selection?.node && selection.other === undefined}
          onOpen={(event) => {
            const { right, top } = (event.currentTarget as Element).getBoundingClientRect();
            select({ node: state.node }, [right, top]);
          }}
        />
      ))}
      {messages.map((each) => each.label && envelope(each, <Pill {...each.label} />))}
    </svg>
  );
}

function Node({
  state: { node, status, role, hue, isDeposed },
  at: [x, y],
  crownDegrees,
  isSelected,
  onOpen,
}: PlacedNode & {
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
      {crownDegrees !== undefined && (
        <path class="crown" d={CROWN} transform={`rotate(${crownDegrees}) translate(0 ${-CROWN_DISTANCE})`} />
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
  ends,
  fault,
  label,
  suspicions,
  isSelected,
  onClick,
}: Omit<PlacedLink, 'node' | 'other'> & {
  isSelected: boolean;
  onClick: (event: MouseEvent) => void;
}): JSX.Element {
  return (
    <g class={`link ${fault} ${isSelected ? 'selected' : ''}`} onClick={onClick}>
      <path class="target" d={line(...ends)} />
      <path d={line(...ends)} />
      {label && <Pill {...label} />}
      {suspicions.map((mark, index) => (
        <g key={index} class="suspicion">
          <Pill {...mark} />
        </g>
      ))}
    </g>
  );
}

/** A message's place on its link, with a line to its label, which may have moved aside. */
function Dot({ at, label }: PlacedMessage): JSX.Element {
  return (
    <>
      {label && <path d={line(at, label.at)} />}
      <circle cx={at[0]} cy={at[1]} r={3.5} />
    </>
  );
}

function Pill({ at: [x, y], text, width, height, zoom }: Label): JSX.Element {
  return (
    <g transform={`translate(${x} ${y})`}>
      <rect x={-width / 2} y={-height / 2} width={width} height={height} rx={Math.min(height / 2, 9 * zoom)} />
      <text transform={`scale(${zoom})`}>{text}</text>
    </g>
  );
}

function line(a: Point, b: Point): string {
  return `M${a.join(' ')}L${b.join(' ')}`;
}
