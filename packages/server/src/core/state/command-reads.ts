/**
 * The stored records that each command reads. A record that is missing here is still read correctly, but on the event loop. Stateless.
 */
import type { Command, CommandCursor } from '@kvorum/common';
import { isBasicType } from '@kvorum/common';
import { resultName } from './idempotency/result-records.ts';
import { lockedBy } from './intents/lock-set.ts';
import { firstKeysOf, hasKeys } from './key-value/key-commands.ts';
import { isBlind } from './key-value/transaction.ts';
import type { Probe } from './probe.ts';
import type { Tables } from './tables.ts';

/** A longer command may name many keys. */
const SHORT_COMMAND_BYTES = 512;

export function probeCommand(tables: Tables, cursor: CommandCursor, principal: number, probe: Probe): void {
  const { type } = cursor;
  if (type === 'put' && !tables.history.hasPrefixes && !tables.overdue.mayExist) return;
  const readsMany = type === 'delete-range' || (!isBasicType(type) && cursor.end - cursor.start > SHORT_COMMAND_BYTES);
  if (readsMany || probe.takeSample()) probeDecoded(tables, cursor.decode(), principal, probe);
}

function probeDecoded(tables: Tables, command: Command, principal: number, probe: Probe): void {
  const { keys, intents, results, history } = tables;
  const mayExpire = tables.overdue.mayExist;
  if (mayExpire && isBasicType(command.type)) return keys.probe(command.key, true, probe);
  switch (command.type) {
    case 'put':
      return history.willKeepPrevious(command.key) ? probe.read(() => keys.get(command.key)) : undefined;
    case 'cas':
    case 'cas-version':
      return probe.read(() => keys.get(command.key));
    case 'delete':
    case 'add':
      return keys.probe(command.key, true, probe);
    case 'atomic':
    case 'prepare':
    case 'decide':
      for (const check of command.checks) {
        if (check.type === 'lock') continue;
        if (mayExpire) keys.probe(check.key, true, probe);
        else probe.read(() => keys.get(check.key));
      }
      for (const operation of command.operations) keys.probe(operation.key, mayExpire || !isBlind(operation), probe);
      return;
    case 'delete-range':
      return probe.read(() => firstKeysOf(keys, command).batch.forEach(({ key }) => keys.probe(key, false, probe)));
    case 'fence':
      return probe.read(() => hasKeys(keys));
    case 'idempotent':
      probe.read(() => results.probe(resultName(principal, command.idempotency.key)));
      return probeDecoded(tables, command.command, principal, probe);
    case 'finish':
      for (const revision of command.abort) probe.read(() => history.probeAbort(revision));
      for (const revision of command.commit)
        for (const { key, record } of intents.get(revision)?.writes ?? [])
          keys.probe(key, record?.version !== revision, probe);
      for (const revision of [...command.commit, ...command.abort])
        for (const locked of intents.get(revision)?.overdue.map(lockedBy) ?? [])
          if (typeof locked !== 'number') keys.probe(locked, true, probe);
      return;
    case 'history-set':
    case 'lease-grant':
    case 'lease-link':
    case 'lease-renew':
    case 'lease-revoke':
    case 'lease-break':
    case 'lease-list':
    case 'lock':
    case 'distributed':
    case 'resolve':
    case 'forget':
      return;
  }
}
