/**
 * The coverage marks of the node.
 */
import { declareMarks } from '@kvorum/common';

export const mark = declareMarks('server', [
  'applied-in-parts',
  'blocked-by-intent',
  'busy',
  'cold-read',
  'ended-peer',
  'entry-waits-for-reads',
  'finish-repeated',
  'follower-waits-for-reads',
  'forward-given-up',
  'forwarded-to-earlier-incarnation',
  'forwarded-twice',
  'intent-resolved',
  'layout-moved',
  'local-read-behind',
  'pause-timed-out',
  'pending-given-up',
  'pin-refused',
  'session-evicted',
  'session-expired',
  'session-reply-repeated',
  'session-stale',
  'session-window-full',
  'slow-reader-closed',
  'snapshot-cancelled',
  'snapshot-followed-flush',
  'snapshot-given-up',
  'installed-record-at-start',
  'stood-still',
  'transaction-aborted',
  'transaction-conflict',
  'waited-for-intent',
  'watch-from-history',
]);
