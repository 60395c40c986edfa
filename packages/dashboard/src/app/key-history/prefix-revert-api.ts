/** The calls to /v1 that preview and apply the revert of a prefix. Stateless. */
import { parameter, request } from '../api.ts';
import type { Bytes } from '../keys/bytes.ts';
import { percentEncode } from '../keys/bytes.ts';

export const REASONS = {
  changed: 'changed after the preview',
  missing: 'the history lacks its value',
  expired: 'it has expired by now; "Restore TTLs" revives it',
  leased: 'it had a lease',
  excluded: 'the history lacks its changes',
};

export interface RevertedKey {
  readonly action: 'restore' | 'delete' | 'skip';
  readonly key?: string;
  readonly keyBase64?: string;
  readonly value?: string;
  readonly valueBase64?: string;
  readonly largeRedisValue?: boolean;
  readonly current?: string;
  readonly currentBase64?: string;
  readonly currentOmitted?: boolean;
  readonly reason?: keyof typeof REASONS;
}

export interface RevertCounts {
  readonly restored: number;
  readonly deleted: number;
  readonly skipped: number;
}

export interface RevertOutcome extends RevertCounts {
  readonly to: string;
  readonly plan: string;
  readonly withoutDeadline?: number;
  readonly withoutTtl?: number;
  readonly atomic: boolean;
  readonly keys: readonly RevertedKey[];
  readonly skippedKeys: readonly RevertedKey[];
  readonly excluded: readonly string[];
}

/** An error that the node has reported after the revert had begun. */
export class RevertInterrupted extends Error {}

export async function previewRevert(
  prefix: Bytes,
  to: string,
  restoreTtl: boolean,
  signal: AbortSignal,
): Promise<RevertOutcome> {
  const path = `${pathOf(prefix)}&to=${encodeURIComponent(to)}&restoreTtl=${restoreTtl}&dryRun=true`;
  return (await (await request(path, { method: 'POST', signal })).json()) as RevertOutcome;
}

/** Applies a previewed revert. A repeat with the same plan continues the revert. */
export async function applyRevert(
  prefix: Bytes,
  plan: string,
  signal: AbortSignal,
  onProgress: (counts: RevertCounts) => void,
): Promise<RevertOutcome> {
  const { body } = await request(`${pathOf(prefix)}${parameter('plan', plan)}&progress=true`, {
    method: 'POST',
    signal,
  });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let chunk = await reader?.read(); chunk?.done === false; chunk = await reader?.read()) {
    const lines = (rest + chunk.value).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const message = JSON.parse(line) as RevertCounts | RevertOutcome | { readonly error: string };
      if ('error' in message) throw new RevertInterrupted(message.error);
      if ('keys' in message) return message;
      onProgress(message);
    }
  }
  throw new RevertInterrupted('the connection has ended');
}

export function writesOf({ restored, deleted }: RevertCounts): number {
  return restored + deleted;
}

function pathOf(prefix: Bytes): string {
  return `/v1/revert?prefix=${percentEncode(prefix)}`;
}
