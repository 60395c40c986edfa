/** Small marks of state and identity. Each has a shape or a text besides its colour. */
import type { ComponentChildren, JSX } from 'preact';

export type Tone = 'good' | 'warn' | 'bad';

const HUES = 8;
const SHAPES = {
  good: 'M3 8.5l3.2 3.2L13 4.8',
  warn: 'M8 3v6M8 13v.01',
  bad: 'M4 4l8 8M12 4l-8 8',
};

export function ToneIcon({ tone }: { readonly tone: Tone }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={SHAPES[tone]} />
    </svg>
  );
}

export function Badge({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }): JSX.Element {
  return (
    <span class={`badge ${tone}`}>
      <ToneIcon tone={tone} />
      {children}
    </span>
  );
}

/** The CSS class that sets `--hue` to the node's colour. */
export function hueOf(node: number): string {
  return `hue-${(node + HUES - 1) % HUES}`;
}

export function NodeChip({ node, isDown = false }: { readonly node: number; readonly isDown?: boolean }): JSX.Element {
  return <span class={`chip ${isDown ? 'down' : hueOf(node)}`}>n{node}</span>;
}
