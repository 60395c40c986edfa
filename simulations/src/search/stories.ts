/** The stories whose crash points a search tries, by name. */
import type { Story } from '../run/crash-points.ts';
import { failover } from '../run/crash-points.ts';
import { wholeMove } from '../scenarios/whole-move.ts';
import { wholeSplit } from '../scenarios/whole-split.ts';
import { wholeLargeTransaction, wholeTransactions } from '../scenarios/whole-transaction.ts';

export const stories: ReadonlyMap<string, Story> = new Map([
  ['crash-in-failover', failover],
  ['crash-in-move', wholeMove],
  ['crash-in-split', wholeSplit],
  ['crash-in-transaction', wholeTransactions(1)],
  ['crash-in-conflict', wholeTransactions(2)],
  ['crash-in-large-transaction', wholeLargeTransaction('nodes')],
  ['crash-in-large-transaction-amid-moves', wholeLargeTransaction('moves')],
  ['crash-of-client', wholeLargeTransaction('client')],
]);
