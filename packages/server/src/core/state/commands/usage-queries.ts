/** The queries for the space that keys use, by name and by quota. Stateless. */
import { usagePage } from '../usage/key-use.ts';
import { defineHandlers } from './handlers.ts';

export const usageHandlers = defineHandlers({
  usage: ({ keys }, query, overdue) => usagePage(keys.table.without(overdue), query),
  'quota-use': ({ usage }, { intent, isExact }) => ({
    type: 'quota-use',
    uses: intent === undefined ? usage.report(isExact) : usage.reportIntent(intent),
  }),
});
