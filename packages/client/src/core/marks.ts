/**
 * The coverage marks of the client.
 */
import { declareMarks } from '@kvorum/common';

export const mark = declareMarks('client', [
  'read-fell-back',
  'read-hedged',
  'rerouted-after-split',
  'session-lost-with-unknown-outcome',
  'silent-connection',
  'successor-found',
]);
