/** `npm run simulate:change`: the simulations that CI runs. The seeds are fixed; `npm run simulate:long` explores new ones. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/**
 * Coverage marks that simulations reach too seldom to require: any change to the order of events could lose them. A scripted test
 * reaches each of them instead, and asserts the mark by its name.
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
  'snapshot-needed-by-leader',
  'yielded-to-unseen-leader',
];

/** Only membership changes reach these. `simulations/test/chaos.test.ts` requires them. */
const MOVE_MARKS = ['entered-by-catch-up', 'entered-by-snapshot'];

/** The coordination checkers prove little unless these happen. */
const COORDINATION_EVENTS = [
  'groups moved',
  'keys expired',
  'leases expired',
  'stale writes refused',
  'transactions rejected',
  'watch events: reset',
  'watch events: stale',
  'watches reopened from a cursor',
  'watches resumed at another member',
];

/** Requires every other mark, except those that another batch requires. */
const marksExcept = (...others) => ({ 'require-marks': true, 'rare-marks': [...SCRIPTED_MARKS, ...others] });

/** Each batch is the flags of one `npm run simulate`. */
const PLAN = [
  {
    scenario: 'chaos-limits',
    seed: 121,
    seeds: 240,
    ...marksExcept(...MOVE_MARKS, 'learner-done', 'local-read-behind', 'log-cut', 'read-hedged'),
  },
  { scenario: ['chaos-3', 'chaos-5', 'chaos-5-wide', 'chaos-limits'], seeds: 15, 'require-operations': 22_000 },
  {
    scenario: [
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
    seeds: 10,
    'require-operations': 160_000,
    ...marksExcept(
      ...MOVE_MARKS,
      'applied-in-parts',
      'session-lost-with-unknown-outcome',
      'slow-reader-closed',
      'stood-still',
    ),
  },
  { scenario: 'chaos-elastic', seeds: 16, 'require-operations': 4000, 'require-counts': ['returns after a removal'] },
  { scenario: 'chaos-coordination', seeds: 12, 'require-counts': COORDINATION_EVENTS },
  { scenario: 'chaos-coordination', protocol: 'raft', seeds: 2 },
  { scenario: 'chaos-coordination', protocol: 'multi-paxos', seeds: 2 },
  {
    scenario: ['grow-and-shrink', 'two-deaths', 'removed-leader', 'recover-data', 'recover-metadata'],
    seed: 2,
    seeds: 2,
  },
  { scenario: 'leader-crash', seeds: 40, seconds: 1 },
];

const simulator = fileURLToPath(new URL('../simulations/dist/main.js', import.meta.url));
for (const batch of PLAN) {
  const flags = Object.entries({ ...batch, jobs: 2 }).map(([name, value]) =>
    value === true ? `--${name}` : `--${name}=${value}`,
  );
  const { status } = spawnSync(process.execPath, [simulator, ...flags], { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}
