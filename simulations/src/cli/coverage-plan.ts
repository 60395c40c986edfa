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
  /** The number of seeds that always run. Further seeds follow while something is `missing`. */
  readonly seeds: number;
  /** The percentage of each scenario's runs that are repeated to compare trace hashes, rounded up. The default is 1. */
  readonly repeatPercent?: number;
  /** Overrides the scenarios' options. */
  readonly overrides?: Partial<Batch['options']>;
  /** The minimum number of checked operations. Further seeds do not count towards it. */
  readonly operationsMin?: number;
  /** Names what must happen in some run and has not happened yet. */
  readonly missing?: (tally: Tally) => readonly string[];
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

/** Only seeds with slow reads reach these. */
const SLOW_READ_MARKS = ['cold-read', 'entry-waits-for-reads', 'follower-waits-for-reads'];

/** Only membership changes reach these. */
const MOVE_MARKS = ['entered-by-catch-up', 'entered-by-snapshot'];

/** Only scenarios with watchers reach these. */
const WATCH_MARKS = ['watch-from-history'];

/** The marks that only scenarios with deadlines reach. */
const EXPIRY_MARKS = ['read-waits-for-tick'];

/** The marks that only outages of the whole cluster reach. */
const DOWNTIME_MARKS = ['downtime-credited', 'read-waits-for-credit'];

/** Only transactions across groups and cluster snapshots reach these. */
const TRANSACTION_MARKS = [
  'blocked-by-intent',
  'finish-repeated',
  'intent-resolved',
  'pause-timed-out',
  'pin-refused',
  'transaction-aborted',
  'transaction-conflict',
  'waited-for-intent',
];

/** The marks that only large transactions reach. */
const PART_MARKS = ['parts-aborted', 'parts-committed'];

/** The marks that only contended transactions reach. */
const RESERVATION_MARKS = ['reservation-expired', 'reservation-renewed', 'waited-for-reservation'];

/** Only splits reach these. */
const SPLIT_MARKS = [
  'rerouted-after-split',
  'split-child-opened-empty',
  'split-cut-reached-unready',
  'split-reply-in-old-session',
  'split-request-early',
  'split-request-outdated',
];

/** Only splits of groups with leases, watchers and readers of the history reach these. */
const SPLIT_COORDINATION_MARKS = ['split-history-of-heir', 'split-lease-copied', 'split-watch-ended'];

const SPLIT_EVENTS = [
  ...['plan', 'commit', 'cut', 'start', 'finish'].map((step) => `crashes at a split's ${step}`),
  'scans continued in heirs',
];

const TRANSACTION_EVENTS = [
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
];

/** The coordination checkers prove little unless these happen. */
const COORDINATION_EVENTS = [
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
];

/** The marks that no run has hit, except those that a scripted test or another stage requires. */
function missingMarks(tally: Tally, requiredElsewhere: readonly string[]): string[] {
  const exempt = [
    ...SCRIPTED_MARKS,
    ...SLOW_READ_MARKS,
    ...MOVE_MARKS,
    ...WATCH_MARKS,
    ...EXPIRY_MARKS,
    ...DOWNTIME_MARKS,
    ...TRANSACTION_MARKS,
    ...PART_MARKS,
    ...RESERVATION_MARKS,
    ...SPLIT_MARKS,
    ...SPLIT_COORDINATION_MARKS,
    ...requiredElsewhere,
  ];
  return marksNeverHit(tally).filter((name) => !exempt.includes(name));
}

function uncounted(counts: Readonly<Record<string, number>>, names: readonly string[]): string[] {
  return names.filter((name) => (counts[name] ?? 0) === 0);
}

export const COVERAGE_PLAN: readonly Stage[] = [
  {
    scenarios: ['chaos-limits'],
    firstSeed: 121,
    seeds: 4,
    missing: (tally) => missingMarks(tally, ['learner-done', 'local-read-behind', 'log-cut', 'read-hedged']),
  },
  {
    scenarios: ['chaos-3', 'chaos-5', 'chaos-5-wide', 'chaos-limits'],
    seeds: 3,
    operationsMin: 4400,
    missing: ({ faults, marks }) => [
      ...uncounted(faults, [...strikes, 'slow-reads']),
      ...uncounted(marks, SLOW_READ_MARKS),
    ],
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
    missing: (tally) =>
      missingMarks(tally, [
        'applied-in-parts',
        'session-lost-with-unknown-outcome',
        'slow-reader-closed',
        'stood-still',
      ]),
  },
  { scenarios: ['chaos-levels'], seeds: 2 },
  {
    scenarios: ['chaos-elastic'],
    seeds: 4,
    operationsMin: 1000,
    missing: ({ marks, counts }) => [
      ...uncounted(marks, MOVE_MARKS),
      ...uncounted(counts, ['returns after a removal']),
    ],
  },
  {
    scenarios: ['chaos-coordination'],
    seeds: 4,
    missing: ({ marks, counts }) => [...uncounted(marks, WATCH_MARKS), ...uncounted(counts, COORDINATION_EVENTS)],
  },
  { scenarios: ['chaos-coordination'], seeds: 1, overrides: { protocol: 'raft' } },
  { scenarios: ['chaos-coordination'], seeds: 1, overrides: { protocol: 'multi-paxos' } },
  { scenarios: ['mass-expiry'], seeds: 1, missing: ({ marks }) => uncounted(marks, EXPIRY_MARKS) },
  { scenarios: ['downtime'], seeds: 2, missing: ({ marks }) => uncounted(marks, DOWNTIME_MARKS) },
  {
    scenarios: ['chaos-transactions'],
    seeds: 4,
    missing: ({ marks, counts }) => [...uncounted(marks, TRANSACTION_MARKS), ...uncounted(counts, TRANSACTION_EVENTS)],
  },
  { scenarios: ['chaos-transactions'], seeds: 1, overrides: { protocol: 'raft' } },
  { scenarios: ['single-leader'], seeds: 1, overrides: { protocol: 'raft' } },
  { scenarios: ['single-leader'], seeds: 1, overrides: { protocol: 'multi-paxos' } },
  {
    scenarios: ['large-transactions'],
    seeds: 1,
    missing: ({ marks }) => uncounted(marks, PART_MARKS),
  },
  { scenarios: ['contention'], seeds: 1, missing: ({ marks }) => uncounted(marks, RESERVATION_MARKS) },
  { scenarios: ['chaos-limits'], seeds: 1, overrides: { protocol: 'paxos-register' } },
  { scenarios: ['grow-and-shrink', 'two-deaths', 'removed-leader', 'recover-data', 'recover-metadata'], seeds: 1 },
  {
    scenarios: ['chaos-splits', 'missed-splits'],
    seeds: 3,
    missing: ({ marks, counts, faults }) => [
      ...uncounted(marks, SPLIT_MARKS),
      ...uncounted(counts, SPLIT_EVENTS),
      ...uncounted(faults, ['crash-at-a-moment']),
    ],
  },
  {
    scenarios: ['chaos-splits-coordination'],
    seeds: 1,
    missing: ({ marks }) => uncounted(marks, SPLIT_COORDINATION_MARKS),
  },
  {
    scenarios: ['ended-splits'],
    seeds: 1,
    missing: ({ counts }) =>
      uncounted(counts, ['splits cancelled', 'splits ended by a full disk', 'splits ended by healing']),
  },
  { scenarios: ['replayed-splits', 'recover-split'], seeds: 3 },
  { scenarios: ['host-loss'], seeds: 2 },
  // With its 100 nodes, one run takes a minute.
  { scenarios: ['zone-loss'], seeds: 1, repeatPercent: 0, overrides: { nodes: 12 } },
  { scenarios: ['leader-crash'], seeds: 10, overrides: { seconds: 1 } },
];
