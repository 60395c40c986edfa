/**
 * All that a group has, as it is at one revision, read as fast as somebody takes it.
 */
import type { Clock, GroupId, NodeId, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { ClientCore, ClientTimings } from '../core/index.ts';
import type { BackupEntry, Block } from './backup-file.ts';
import { timeSlice } from './time-slices.ts';

export interface ExportSettings {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>;
  readonly timings: ClientTimings;
  /** How long the member may send nothing. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** All of one revision. */
type Part =
  (Extract<Block, { type: 'entries' }> & { readonly revision: Version }) | Extract<Block, { type: 'group-end' }>;

/**
 * What the group has, in the order of keys, as that member has it, or whichever is asked. Rejects with a retryable error when the member is
 * lost.
 */
export async function* exportGroup(
  core: ClientCore,
  group: GroupId,
  { timeoutMs, signal, timings, clock }: ExportSettings,
  member?: NodeId,
): AsyncGenerator<Part, void, undefined> {
  const came: { readonly part: Part | KvorumError; readonly bytes: number }[] = [];
  let wake = (): void => undefined;
  const add = (part: Part | KvorumError, bytes = 0): void => {
    came.push({ part, bytes });
    wake();
  };
  let keys = 0;
  const stream = core.export(
    group,
    timings.backupCreditBytes,
    (body, bytes) => {
      if (body.type !== 'page') return;
      keys += body.count;
      const { revision } = body.served;
      add({ type: 'entries', entries: body.entries as readonly BackupEntry[], revision }, bytes);
    },
    (answer) => {
      if (answer.type === 'lost') add(new KvorumError('unavailable', answer.reason));
      else if (answer.body.type === 'revision') add({ type: 'group-end', revision: answer.body.served.revision, keys });
      else if (answer.body.type === 'refused') add(new KvorumError(answer.body.code, answer.body.message));
      else add(new KvorumError('bad-request', `unexpected reply type from the server: ${answer.body.type}`));
    },
    member,
  );
  const onAbort = (): void =>
    add(new KvorumError('cancelled', 'the operation was cancelled', { cause: signal?.reason }));
  signal?.addEventListener('abort', onAbort, { once: true });
  if (signal?.aborted === true) onAbort();
  try {
    for (;;) {
      if (came.length === 0) {
        const silent = new KvorumError('unavailable', `group ${group}: no data received for ${timeoutMs} ms`);
        const onTimeout = (): void => {
          const leftMs = (stream.advancedMs?.() ?? -Infinity) + timeoutMs - clock.monotonicMs();
          if (leftMs > 0) cancelTimer = clock.setTimer(Math.ceil(leftMs), onTimeout);
          else add(silent);
        };
        let cancelTimer = clock.setTimer(timeoutMs, onTimeout);
        await new Promise<void>((resolve) => (wake = resolve));
        cancelTimer();
      }
      for (const { part, bytes } of came.splice(0)) {
        if (part instanceof KvorumError) throw part;
        await timeSlice();
        yield part;
        if (part.type === 'group-end') return;
        stream.grant(bytes);
      }
    }
  } finally {
    signal?.removeEventListener('abort', onAbort);
    stream.cancel();
  }
}
