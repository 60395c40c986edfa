/**
 * `lease keep`: renews a lease until Ctrl-C. The handle of `leases.keep` reports a revocation at once. The loop's own
 * renewals report an outage, and outlast it.
 */
import { setTimeout } from 'node:timers/promises';
import type { Client } from '@kvorum/client';
import { handOverLease, KvorumError } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import { exitStatus } from '../exit-status.ts';
import type { Foreground } from '../report.ts';
import { escapeControls } from '../terminal-text.ts';

const RENEWALS_PER_TTL = 3;
const RETRY_DELAY_MS = 100;

export async function keepLease(client: Client, id: string, { signal, timeoutMs, print }: Foreground): Promise<number> {
  const tell = (event: string, notice: string): void =>
    print({ json: { command: 'lease', action: 'keep', id, event }, notices: [notice] });
  let lease = await client.leases.keep(id, { signal, timeoutMs });
  const { ttlMs } = lease;
  tell('kept', `renewing lease ${id} (TTL ${showDuration(ttlMs)}) until Ctrl-C`);
  let isFailing = false;
  try {
    for (;;) {
      try {
        if (isFailing) await setTimeout(RETRY_DELAY_MS, undefined, { signal });
        else await pause(ttlMs / RENEWALS_PER_TTL, AbortSignal.any([signal, lease.signal]));
        const options = { signal, timeoutMs: Math.min(timeoutMs, ttlMs) };
        if (lease.signal.aborted) lease = await client.leases.keep(id, options);
        else await client.leases.renew(id, options);
        if (isFailing) tell('resumed', `lease ${id} is renewed again`);
        isFailing = false;
      } catch (error) {
        if (signal.aborted) return exitStatus.interrupted;
        if (!(error instanceof KvorumError)) throw error;
        if (error.code === 'lease-expired') {
          tell('lost', `lease ${id} has expired or was revoked`);
          return exitStatus.lost;
        }
        if (!error.retryable) throw error;
        // A lease outlives an outage of the cluster, so only the cluster can say that it is lost.
        if (!isFailing) tell('stale', `cannot renew lease ${id}, retrying: ${escapeControls(error.detail)}`);
        isFailing = true;
      }
    }
  } finally {
    // The prompt's client stays open, and must stop renewing.
    handOverLease(lease);
  }
}

/** Ends early, without an error, when `signal` aborts. */
function pause(delayMs: number, signal: AbortSignal): Promise<void> {
  return setTimeout(delayMs, undefined, { signal }).catch(() => undefined);
}
