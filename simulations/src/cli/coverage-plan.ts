/**
 * The simulations of the release check, and what they must cover. The seeds are the same at every commit;
 * `npm run search` explores new ones.
 */
import { strikes } from '../scenarios/chaos.ts';
import type { Batch } from './plan.ts';
import type { Tally } from './tally.ts';
import { marksNeverHit } from './tally.ts';

/** Scenarios that run with the same seeds, and what their runs must cover together. */
export interface Stage {
  readonly scenarios: readonly string[];
  /** The default is 1. */
  readonly firstSeed?: number;
  /** The number of seeds that always run. Further seeds follow while something required has not occurred. */
  readonly seeds: number;
  /** The percentage of each scenario's runs that are repeated to compare trace hashes, rounded up. The default is 1. */
  readonly repeatPercent?: number;
  /** Overrides the scenarios' options. */
  readonly overrides?: Partial<Batch['options']>;
  /** The minimum number of checked operations. Further seeds do not count towards it. */
  readonly operationsMin?: number;
  /** The coverage marks, counted events and faults that must each occur in some run. */
  readonly marks?: readonly string[];
  readonly counts?: readonly string[];
  readonly faults?: readonly string[];
  /** Requires every coverage mark but these, the scripted ones, and those in the `marks` of any stage. */
  readonly allMarksBut?: readonly string[];
}

/**
 * Coverage marks that simulations reach too seldom to require. A scripted test reaches each of them instead, and
 * asserts the mark by its name.
 */
const SCRIPTED_MARKS = [
  'installed-record-at-start',
  'left-behind-member',
  'persist-of-earlier-round',
  'promised-by-snapshot',
  'read-fell-back',
  'replicate-below-log',
  'session-stale',
  'snapshot-cancelled',
  'snapshot-given-up',
  'snapshot-kept-through-restart',
  'snapshot-needed-by-leader',
  'snapshot-outrun-by-log',
  'split-cut-without-effect',
  'split-parent-overtaken',
  'yielded-to-unseen-leader',
];

/** Names what the stage requires and its runs have not reached yet. */
export function missingIn(tally: Tally, { marks = [], counts = [], faults = [], allMarksBut }: Stage): string[] {
  const exempt = [...SCRIPTED_MARKS, ...COVERAGE_PLAN.flatMap((stage) => stage.marks ?? []), ...(allMarksBut ?? [])];
  return [
    ...(allMarksBut === undefined ? [] : marksNeverHit(tally).filter((name) => !exempt.includes(name))),
    ...uncounted(tally.marks, marks),
    ...uncounted(tally.counts, counts),
    ...uncounted(tally.faults, faults),
  ];
}

function uncounted(counts: Readonly<Record<string, number>>, names: readonly string[]): string[] {
  return names.filter((name) => (counts[name] ?? 0) === 0);
}

/** A stage's `marks` are those that only its scenarios reach. Its checkers prove little unless its `counts` occur. */
export const COVERAGE_PLAN: readonly Stage[] = [
  {
    scenarios: ['chaos-limits'],
    firstSeed: 121,
    seeds: 4,
    allMarksBut: ['learner-done', 'local-read-behind', 'log-cut', 'read-hedged'],
  },
  {
    scenarios: ['chaos-3', 'chaos-5', 'chaos-5-wide', 'chaos-limits'],
    seeds: 3,
    operationsMin: 4400,
    faults: [...strikes, 'slow-reads'],
    marks: ['cold-read', 'entry-waits-for-reads', 'follower-waits-for-reads'],
  },
  {
    scenarios: [
      'aimed-3',
      'aimed-5',
      'power-3',
      'power-5',
      'forwarding-5',
      'read-levels-3',
      'read-levels-5',
      'slow-news',
      'chaos-learners',
      'replaced-node',
    ],
    seeds: 1,
    repeatPercent: 0,
    operationsMin: 16_000,
    allMarksBut: ['applied-in-parts', 'session-lost-with-unknown-outcome', 'slow-reader-closed', 'stood-still'],
  },
  { scenarios: ['chaos-levels'], seeds: 2 },
  {
    scenarios: ['chaos-elastic'],
    seeds: 4,
    operationsMin: 1000,
    marks: ['entered-by-catch-up', 'entered-by-snapshot'],
    counts: ['returns after a removal'],
  },
  {
    scenarios: ['chaos-coordination'],
    seeds: 4,
    marks: ['watch-from-history'],
    counts: [
      'authors read',
      'groups moved',
      'histories read',
      'histories read by version',
      'keys expired',
      'leases expired',
      'previous values read',
      'ranges purged',
      'stale writes refused',
      'transactions rejected',
      'watch events: reset',
      'watch events: stale',
      'watches reopened from a cursor',
      'watches resumed at another member',
    ],
  },
  { scenarios: ['chaos-coordination'], seeds: 1, overrides: { protocol: 'raft' } },
  { scenarios: ['chaos-coordination'], seeds: 1, overrides: { protocol: 'multi-paxos' } },
  { scenarios: ['mass-expiry'], seeds: 1, marks: ['read-waits-for-tick'] },
  { scenarios: ['downtime'], seeds: 2, marks: ['downtime-credited', 'read-waits-for-credit'] },
  {
    scenarios: ['chaos-transactions'],
    seeds: 4,
    marks: [
      'blocked-by-intent',
      'finish-repeated',
      'intent-resolved',
      'pause-timed-out',
      'pin-refused',
      'transaction-aborted',
      'transaction-conflict',
      'waited-for-intent',
    ],
    counts: [
      'cluster snapshots read',
      'expiries deferred',
      'groups moved',
      'histories read',
      'intents applied',
      'intents dropped',
      'invariants checked',
      'snapshots of keys read',
      'stale writes refused',
      'transactions rejected',
    ],
  },
  { scenarios: ['chaos-transactions'], seeds: 1, overrides: { protocol: 'raft' } },
  { scenarios: ['single-leader'], seeds: 1, overrides: { protocol: 'raft' } },
  { scenarios: ['single-leader'], seeds: 1, overrides: { protocol: 'multi-paxos' } },
  {
    scenarios: ['large-transactions'],
    seeds: 1,
    marks: ['parts-aborted', 'parts-committed'],
  },
  {
    scenarios: ['contention'],
    seeds: 1,
    marks: ['reservation-expired', 'reservation-renewed', 'waited-for-reservation'],
  },
  { scenarios: ['chaos-limits'], seeds: 1, overrides: { protocol: 'paxos-register' } },
  { scenarios: ['grow-and-shrink', 'two-deaths', 'removed-leader', 'recover-data', 'recover-metadata'], seeds: 1 },
  {
    scenarios: ['chaos-splits', 'missed-splits'],
    seeds: 3,
    marks: [
      'rerouted-after-split',
      'split-child-opened-empty',
      'split-cut-reached-unready',
      'split-reply-in-old-session',
      'split-request-early',
      'split-request-outdated',
    ],
    counts: [
      ...['plan', 'commit', 'cut', 'start', 'finish'].map((step) => `crashes at a split's ${step}`),
      'scans continued in heirs',
    ],
    faults: ['crash-at-a-moment'],
  },
  {
    scenarios: ['chaos-splits-coordination'],
    seeds: 1,
    marks: ['split-history-of-heir', 'split-lease-copied', 'split-watch-ended'],
  },
  {
    scenarios: ['ended-splits'],
    seeds: 1,
    counts: ['splits cancelled', 'splits ended by a full disk', 'splits ended by healing'],
  },
  { scenarios: ['replayed-splits', 'recover-split'], seeds: 3 },
  { scenarios: ['host-loss'], seeds: 2 },
  // With its 100 nodes, one run takes a minute.
  { scenarios: ['zone-loss'], seeds: 1, repeatPercent: 0, overrides: { nodes: 12 } },
  { scenarios: ['leader-crash'], seeds: 10, overrides: { seconds: 1 } },
];
