/** The commands that record a backup, and that fence a group for a restore or a recovery. Stateless. */
import type { FenceCommand } from '@kvorum/common';
import { FENCE_REVISION_JUMP } from '@kvorum/common';
import { hasRule } from '@kvorum/common/internal';
import { EVERYTHING } from '../intents/lock-set.ts';
import type { ApplyContext, Execution } from '../state-machine.ts';
import { failed } from '../state-machine.ts';
import type { Tables } from '../tables.ts';
import { defineHandlers } from './handlers.ts';
import { hasKeys } from './key-commands.ts';

/** The work of a fence, which visits every lease. */
const FENCE_WORK_BYTES = 1024 * 1024;

export const backupHandlers = defineHandlers({
  'record-backup': {
    run: ({ backups, keys }, command, version, { header }) => {
      if (header === undefined)
        return { type: 'not-executed', code: 'unavailable', message: 'the leader has not seen the finalize yet' };
      if (command.ageMs !== undefined && keys.restore.marker !== undefined)
        return { type: 'not-executed', code: 'bad-request', message: 'a restore is unfinished; back up after it' };
      backups.update(command, header.wallMs);
      return { type: 'written', version };
    },
  },
  fence: {
    locks: () => EVERYTHING,
    probe: ({ keys, discards }, _, probe) => probe.read(() => hasKeys(keys, discards.canDiscard())),
    run: (tables, command, _, context) => fence(tables, command, context),
  },
});

function fence(tables: Tables, { after, force }: FenceCommand, context: ApplyContext): Execution {
  context.workBytes += FENCE_WORK_BYTES;
  const discardsPages = hasRule(context.header, 'retainedPages') && tables.discards.canDiscard();
  const isEmpty = !hasKeys(tables.keys, discardsPages);
  if (!force && (!isEmpty || hasLeasesOfOthers(tables, context.principal))) return failed('forbidden');
  const version = context.nextRevision(after + FENCE_REVISION_JUMP);
  // A restore fences empty groups. No earlier backup of this cluster holds the data that it brings.
  if (isEmpty) tables.backups.forgetLastBackup();
  if (discardsPages) tables.discards.discardBefore(version, context);
  tables.leases.endAll(version);
  tables.indexes.distrustAll(version);
  tables.keys.changes.reset(version, 'fenced');
  tables.history.trimmer.reset(version, 'fenced');
  return { type: 'fenced', version };
}

function hasLeasesOfOthers({ leases }: Tables, sender: number): boolean {
  return leases.some(({ principal }) => principal !== sender);
}
