import { expect, it } from 'vitest';
import { parseNodeStatus } from '../../src/cluster/status/node-status.ts';
import { outcomeOf } from '../../src/cluster/scrub.ts';

const damage = [{ part: 'state', finding: 'table-1 is corrupt' }];
const lastRebuild = { atMs: 5, damage };

const statusOf = (scrub: object, startedAtMs = 1) =>
  parseNodeStatus(JSON.stringify({ node: 1, scrub: { lastRebuild, ...scrub }, vitals: { startedAtMs } }));

it.each([
  ['only an earlier pass has ended', undefined, statusOf({ passes: 1 })],
  ['the requested pass has ended', 'clean', statusOf({ passes: 2 })],
  ['it has found damage', 'damaged', statusOf({ passes: 2, damage })],
  ['a rebuild has removed the damage', 'damaged', statusOf({ passes: 2, lastRebuild: { atMs: 6, damage } })],
  ['it could not read everything', 'unfinished', statusOf({ passes: 2, failure: 'EMFILE' })],
  ['the node has restarted', 'unfinished', statusOf({ passes: 2 }, 2)],
])('if %s, the result of a scrub is %s', (_what, state, latest) => {
  expect(outcomeOf(statusOf({ pendingPasses: 2 }), latest)?.state).toBe(state);
});
