/** The workloads, by their names in Maelstrom's harness. */
import type { Workload } from '../workload.ts';
import { gCounter, pnCounter } from './counters.ts';
import { kafka } from './kafka.ts';
import { linKv } from './lin-kv.ts';
import { broadcast, gSet } from './sets.ts';
import { echo, uniqueIds } from './simple.ts';
import { txnListAppend, txnRwRegister } from './transactions.ts';

export const workloads: Readonly<Record<string, Workload>> = {
  echo,
  'unique-ids': uniqueIds,
  broadcast,
  'g-set': gSet,
  'g-counter': gCounter,
  'pn-counter': pnCounter,
  kafka,
  'lin-kv': linKv,
  'txn-list-append': txnListAppend,
  'txn-rw-register': txnRwRegister,
};
