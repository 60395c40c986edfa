/** When a key expires: in a table cell, or as a sentence. Both count down as the page renders. */
import type { JSX } from 'preact';
import { formatDuration } from '../format.ts';
import type { Expiry } from './key-api.ts';

export function ExpiryCell({ expiry }: { readonly expiry: Expiry | undefined }): JSX.Element {
  if (expiry === undefined) return <span class="muted">unknown</span>;
  if (expiry.lease !== undefined)
    return (
      <span class="badge" title={expiry.lease}>
        lease
      </span>
    );
  return expiry.endsAtMs === undefined ? <span class="muted">none</span> : <>{timeLeft(expiry.endsAtMs)}</>;
}

export function expirySentence(expiry: Expiry | undefined): string {
  if (expiry === undefined) return '';
  if (expiry.lease !== undefined) return `The key ends with the lease ${expiry.lease}.`;
  return expiry.endsAtMs === undefined
    ? 'The key does not expire.'
    : `The key expires in ${timeLeft(expiry.endsAtMs)}.`;
}

function timeLeft(endsAtMs: number): string {
  return formatDuration(endsAtMs - performance.now());
}
