/** The commands that configure and purge the history, and the query that reads it. Stateless. */
import { hasRule } from '@kvorum/common/internal';
import { purgeNames } from '../history/sweep.ts';
import { EXPIRY_BACKLOG } from '../overdue.ts';
import { defineHandlers } from './handlers.ts';
import { historyPage } from './history-page.ts';

/** The work of a purge, which scans every change in the ring. */
const PURGE_WORK_BYTES = 1024 * 1024;

export const historyHandlers = defineHandlers({
  'history-hold': {
    run: ({ history }, { id, isHeld }, version, { principal, logMs }) => {
      history.trimmer.hold(`${principal} ${id}`, isHeld, logMs);
      return { type: 'written', version };
    },
  },
  'history-set': {
    run: ({ history, purges, keys, overdue }, command, revision, context) => {
      if (command.purges && hasRule(context.header, 'wholePurgeWaits') && overdue.hasBacklog(context))
        return EXPIRY_BACKLOG;
      const result = history.configure(command, revision, context.logMs);
      if (command.purges && hasRule(context.header, 'erasure')) purges.add(undefined, revision, context);
      // The gateways end the retentions of excluded keys.
      if (command.excluded !== undefined) keys.markHiddenChanged();
      return result;
    },
  },
  purge: {
    run: ({ keys, purges, overdue }, { key: start, end }, version, context) => {
      if (purges.isFull)
        return { type: 'not-executed', code: 'busy', message: 'too many purges are in progress; retry later' };
      context.workBytes += PURGE_WORK_BYTES;
      if (overdue.hasBacklog(context)) return EXPIRY_BACKLOG;
      keys.changes.purged(purges.add({ start, end }, version, context));
      return { type: 'written', version };
    },
  },
  'purge-names': {
    probe: ({ history }, { segment }, probe) => probe.read(() => history.table.segment(segment)),
    run: ({ history }, command, version, context) => {
      purgeNames(history.table, command, context);
      return { type: 'written', version };
    },
  },
  history: ({ history }, query, _, { logMs }) => historyPage(history.view, query, logMs),
});
