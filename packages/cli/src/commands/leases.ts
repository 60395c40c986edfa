/**
 * `lease`: grants leases and manages them by id. A lease outlives the process that granted it.
 */
import { setTimeout } from 'node:timers/promises';
import type { LeaseInfo } from '@kvorum/client';
import { handOverLease, KvorumError } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import type { Given } from '../arguments/command-arguments.ts';
import { sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { connectOnce, defineCommand, layoutOf } from '../command.ts';
import { didYouMean } from '../text/did-you-mean.ts';
import { leaseTtlRange, parseDuration } from '../arguments/duration.ts';
import { exitStatus } from '../process/exit-status.ts';
import { unknownOutcome } from '../explain-error.ts';
import type { Report } from '../output/report.ts';
import { negativeAnswer } from '../output/report.ts';
import { showBytes } from '../text/show-bytes.ts';
import { alignColumns } from '../text/table.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { UsageError } from '../text/words.ts';

const RENEWALS_PER_TTL = 3;
const RETRY_DELAY_MS = 100;

const actions = ['grant', 'list', 'show', 'keep', 'revoke'] as const;

export const lease = defineCommand({
  name: 'lease',
  section: sections.expiry,
  summary: 'grant, list, show, keep or revoke leases',
  arguments: [
    { name: 'ACTION', kind: 'text', choices: actions },
    { name: 'TTL|ID', kind: 'text', optional: true },
  ],
  example: 'lease grant 10s',
  details: [
    'lease grant TTL   create a lease and print its id; TTL needs a unit, and is from 1s to 1d',
    'lease list        list your leases, including those of locks',
    'lease show ID     show the TTL, the remaining time and the number of keys',
    'lease keep ID     renew the lease until Ctrl-C; it then expires after its TTL',
    'lease revoke ID   end the lease and delete its keys',
    '',
    '"put KEY VALUE --lease ID" writes a key that is deleted when the lease ends.',
    'Exit status 3 if the lease has ended, and 76 if it ends during "lease keep".',
  ],
  ifUnknown: unknownOutcome('lease command', 'repeating it is safe: a lease that nobody uses expires by itself'),
  hasForms: true,
  parse: parseLease,
  run: runLease,
});

type LeaseCommand =
  | { readonly action: 'grant'; readonly ttlMs: number }
  | { readonly action: 'list' }
  | { readonly action: 'show' | 'revoke'; readonly id: string }
  | { readonly action: 'keep'; readonly id: string; readonly mode: 'foreground' };

function parseLease({ operands: [first, operand, extra] }: Given): LeaseCommand {
  if (first === undefined) throw new UsageError(`lease needs an action: ${actions.join(', ')}`);
  const action = actions.find((candidate) => candidate === first.text.toLowerCase());
  if (action === undefined) {
    const meant = /^(?:keep-?alive|renew)$/.test(first.text) ? 'keep' : didYouMean(first.text, actions);
    const hint = meant === undefined ? `the actions are ${actions.join(', ')}` : `did you mean "lease ${meant}"?`;
    throw new UsageError(`lease has no action "${showBytes(first.bytes)}"; ${hint}`);
  }
  if (action === 'list') {
    if (operand !== undefined) throw new UsageError('too many arguments for lease: lease list');
    return { action };
  }
  const argument = action === 'grant' ? 'TTL' : 'ID';
  if (operand === undefined) throw new UsageError(`lease ${action} needs ${argument}: lease ${action} ${argument}`);
  if (extra !== undefined) throw new UsageError(`too many arguments for lease: lease ${action} ${argument}`);
  if (action === 'grant') return { action, ttlMs: parseDuration('the TTL', operand, leaseTtlRange) };
  return action === 'keep' ? { action, id: operand.text, mode: 'foreground' } : { action, id: operand.text };
}

const notFound = { notices: ['not found: the lease has expired or was revoked'], ...negativeAnswer };

async function runLease(command: LeaseCommand, context: CommandContext): Promise<Report> {
  if (command.action === 'keep') return { status: await keepLease(command.id, context) };
  const { client, signal, timeoutMs } = context;
  await layoutOf(context);
  // Lease calls refuse the further options of a session's calls, such as `onServed`.
  const call = { signal, timeoutMs };
  const head = { command: 'lease', action: command.action };
  switch (command.action) {
    case 'grant': {
      const { id, ttlMs } = await client.lease({ ...call, ttlMs: command.ttlMs, renew: false });
      return { json: { ...head, id, ttlMs }, lines: [id], hasWritten: true };
    }
    case 'list': {
      const leases = await client.leases.list(call);
      const lines = leases.length === 0 ? [] : alignColumns([['ID', 'TTL', 'REMAINING'], ...leases.map(rowOf)]);
      return { json: { ...head, leases }, lines };
    }
    case 'show': {
      const lease = await client.leases.get(command.id, call);
      const json = { ...head, id: command.id, found: lease !== undefined, ...lease };
      if (lease === undefined) return { json, ...notFound };
      const lines = alignColumns([
        ['lease', lease.id],
        ['ttl', showDuration(lease.ttlMs)],
        ['remaining', showDuration(lease.remainingMs)],
        ['keys', String(lease.keyCount)],
      ]);
      return { json, lines };
    }
    case 'revoke': {
      const { existed } = await client.leases.revoke(command.id, call);
      return {
        json: { ...head, id: command.id, existed },
        ...(existed ? { lines: ['OK'], hasWritten: true } : notFound),
      };
    }
  }
}

function rowOf({ id, ttlMs, remainingMs }: LeaseInfo): string[] {
  return [id, showDuration(ttlMs), showDuration(remainingMs)];
}

/**
 * Renews a lease until Ctrl-C. The handle of `leases.keep` reports a revocation at once. The loop's own renewals report
 * an outage, and outlast it.
 */
async function keepLease(id: string, context: CommandContext): Promise<number> {
  const { client, signal, timeoutMs, print } = context;
  await connectOnce(context);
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
