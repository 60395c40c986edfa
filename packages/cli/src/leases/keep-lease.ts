/**
 * `lease keep`: renews a lease until Ctrl-C. It renews by id instead of calling `leases.keep`, whose handle cannot stop
 * renewing without revoking the lease or closing the client, and the prompt's client stays open.
 */
import { setTimeout } from 'node:timers/promises';
import type { Client } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import { exitStatus } from '../exit-status.ts';
import type { Foreground } from '../report.ts';
import { escapeControls } from '../terminal-text.ts';

const RENEWALS_PER_TTL = 3;
const RETRY_DELAY_MS = 100;

export async function keepLease(client: Client, id: string, { signal, timeoutMs, print }: Foreground): Promise<number> {
  const tell = (event: string, notice: string): void =>
    print({ json: { command: 'lease', action: 'keep', id, event }, notices: [notice] });
  const { ttlMs } = await client.leases.renew(id, { signal, timeoutMs });
  tell('kept', `renewing lease ${id} (TTL ${showDuration(ttlMs)}) until Ctrl-C`);
  let isFailing = false;
  for (;;) {
    try {
      await setTimeout(isFailing ? RETRY_DELAY_MS : ttlMs / RENEWALS_PER_TTL, undefined, { signal });
      await client.leases.renew(id, { signal, timeoutMs: Math.min(timeoutMs, ttlMs) });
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
}
