/** A bar that is filled to a share from 0 to 1. It only illustrates the figures beside it. */
import type { JSX } from 'preact';

export function FillBar({ share }: { readonly share: number }): JSX.Element {
  return <div class="fill-bar">{share > 0 && <div style={{ width: `${100 * Math.min(1, share)}%` }} />}</div>;
}
