/**
 * Lists the handlers of all features, and passes each command and query to its own. The compiler demands a handler for
 * every type. Stateless.
 */
import type { Answer, Command, Query, Version } from '@kvorum/common';
import { FOREIGN_PAGES, mayUsePages } from '../attachments/page-rights.ts';
import { resultName } from '../idempotency/result-records.ts';
import { mayRunInRestore, RESTORE_UNFINISHED } from '../restore-gate.ts';
import type { ApplyContext, Execution, QueryTime } from '../state-machine.ts';
import type { Tables } from '../tables.ts';
import { backupHandlers } from './backup-commands.ts';
import { conflictOfCommand } from './conflicts.ts';
import { executeOnce } from './execute-once.ts';
import type { Answerer, Executor, Handlers } from './handlers.ts';
import { historyHandlers } from './history-commands.ts';
import { indexHandlers } from './index-commands.ts';
import { keyHandlers } from './key-commands.ts';
import { leaseHandlers } from './lease-commands.ts';
import { lockHandlers } from './lock-commands.ts';
import { transactionHandlers } from './transaction-commands.ts';
import { usageHandlers } from './usage-queries.ts';

const handlers: Handlers = {
  ...keyHandlers,
  ...leaseHandlers,
  ...lockHandlers,
  ...transactionHandlers,
  ...indexHandlers,
  ...historyHandlers,
  ...usageHandlers,
  ...backupHandlers,
  // It wraps a command of another feature.
  idempotent: {
    probe: (tables, { idempotency, command }, probe, principal) => {
      probe.read(() => tables.results.probe(resultName(principal, idempotency.key)));
      executorOf(command).probe?.(tables, command, probe, principal);
    },
    expire: (tables, { command }, context) => executorOf(command).expire?.(tables, command, context),
    run: (tables, command, revision, context) =>
      executeOnce(tables, command, context, (wrapped) => execute(tables, wrapped, revision, context)),
  },
};

export function executorOf(command: Command): Executor<Command> {
  return handlers[command.type];
}

export function execute(tables: Tables, command: Command, revision: Version, context: ApplyContext): Execution {
  const { restore } = tables.keys;
  if (restore.isExclusive && !mayRunInRestore(restore, command)) return { type: 'not-executed', ...RESTORE_UNFINISHED };
  const executor = executorOf(command);
  const wanted = tables.intents.size === 0 ? undefined : executor.locks?.(tables, command, context);
  const conflict = conflictOfCommand(tables, command, wanted);
  if (conflict !== undefined) return { type: 'not-executed', ...conflict };
  // The command within an idempotent one is checked when it runs, so that a repeat still gets the stored result.
  const prefixes = command.type === 'idempotent' ? undefined : context.prefixes;
  if (prefixes !== undefined && !mayUsePages(prefixes, tables.keys, command))
    return { type: 'not-executed', ...FOREIGN_PAGES };
  return executor.run(tables, command, revision, context);
}

export function answer(tables: Tables, query: Query, now: QueryTime): Answer {
  const overdue = tables.isPlain ? undefined : tables.overdue.view(now);
  return (handlers[query.type] as Answerer<Query>)(tables, query, overdue, now);
}
