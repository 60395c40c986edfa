/**
 * `lease`: grants leases and manages them by id. A lease outlives the process that granted it.
 */
import type { Client, LeaseInfo, RequestOptions } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import type { Given } from '../command-arguments.ts';
import type { CommandSpec } from '../command-spec.ts';
import { sections } from '../command-spec.ts';
import { didYouMean } from '../did-you-mean.ts';
import { leaseTtlRange, parseDuration } from '../duration.ts';
import { exitStatus } from '../exit-status.ts';
import type { Report } from '../report.ts';
import { showBytes } from '../show-bytes.ts';
import { alignColumns } from '../table.ts';
import { UsageError } from '../words.ts';

const actions = ['grant', 'list', 'show', 'keep', 'revoke'] as const;

export const leaseSpec: CommandSpec = {
  name: 'lease',
  aliases: [],
  section: sections.expiry,
  summary: 'grant, list, show, keep or revoke leases',
  arguments: [
    { name: 'ACTION', kind: 'text', choices: actions },
    { name: 'TTL|ID', kind: 'text', optional: true },
  ],
  flags: [],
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
};

export type LeaseCommand = { readonly name: 'lease' } & (
  | { readonly action: 'grant'; readonly ttlMs: number }
  | { readonly action: 'list' }
  | { readonly action: 'show' | 'revoke'; readonly id: string }
  | { readonly action: 'keep'; readonly id: string }
);

export function parseLease({ operands: [first, operand, extra] }: Given): LeaseCommand {
  const name = 'lease';
  if (first === undefined) throw new UsageError(`lease needs an action: ${actions.join(', ')}`);
  const action = actions.find((candidate) => candidate === first.text.toLowerCase());
  if (action === undefined) {
    const meant = /^(?:keep-?alive|renew)$/.test(first.text) ? 'keep' : didYouMean(first.text, actions);
    const hint = meant === undefined ? `the actions are ${actions.join(', ')}` : `did you mean "lease ${meant}"?`;
    throw new UsageError(`lease has no action "${showBytes(first.bytes)}"; ${hint}`);
  }
  if (action === 'list') {
    if (operand !== undefined) throw new UsageError('too many arguments for lease: lease list');
    return { name, action };
  }
  const argument = action === 'grant' ? 'TTL' : 'ID';
  if (operand === undefined) throw new UsageError(`lease ${action} needs ${argument}: lease ${action} ${argument}`);
  if (extra !== undefined) throw new UsageError(`too many arguments for lease: lease ${action} ${argument}`);
  if (action === 'grant') return { name, action, ttlMs: parseDuration('the TTL', operand, leaseTtlRange) };
  return { name, action, id: operand.text };
}

const notFound = { notices: ['not found: the lease has expired or was revoked'], status: exitStatus.mismatch };

export async function runLeaseCommand(
  client: Client,
  command: Exclude<LeaseCommand, { readonly action: 'keep' }>,
  { signal, timeoutMs }: RequestOptions,
): Promise<Report> {
  // Lease calls refuse the further options of a session's calls, such as `onServed`.
  const call = { signal, timeoutMs };
  const head = { command: 'lease', action: command.action };
  switch (command.action) {
    case 'grant': {
      const { id, ttlMs } = await client.lease({ ...call, ttlMs: command.ttlMs, renew: false });
      return { type: 'report', json: { ...head, id, ttlMs }, lines: [id] };
    }
    case 'list': {
      const leases = await client.leases.list(call);
      const lines = leases.length === 0 ? [] : alignColumns([['ID', 'TTL', 'REMAINING'], ...leases.map(rowOf)]);
      return { type: 'report', json: { ...head, leases }, lines };
    }
    case 'show': {
      const lease = await client.leases.get(command.id, call);
      const json = { ...head, id: command.id, found: lease !== undefined, ...lease };
      if (lease === undefined) return { type: 'report', json, ...notFound };
      const lines = alignColumns([
        ['lease', lease.id],
        ['ttl', showDuration(lease.ttlMs)],
        ['remaining', showDuration(lease.remainingMs)],
        ['keys', String(lease.keyCount)],
      ]);
      return { type: 'report', json, lines };
    }
    case 'revoke': {
      const { existed } = await client.leases.revoke(command.id, call);
      return {
        type: 'report',
        json: { ...head, id: command.id, existed },
        ...(existed ? { lines: ['OK'] } : notFound),
      };
    }
  }
}

function rowOf({ id, ttlMs, remainingMs }: LeaseInfo): string[] {
  return [id, showDuration(ttlMs), showDuration(remainingMs)];
}
