import { expect, it } from 'vitest';
import { nodeFaults } from '../../src/cluster/status/node-faults.ts';
import { parseNodeStatus } from '../../src/cluster/status/node-status.ts';

const IDS = [1, 2, 3];
const suspected = { suspected: true };
const erratic = { impairment: 'erratic' };
const slowDisk = { syncMs: 600, peerSyncMs: 2 };
const byBoth = (report: object) => ({ '1>3': report, '2>3': report });

/** `own` is the status of n3, if it answers. `reports['1>3']` is what n1 says about n3. */
function faultsOf(own: object | undefined, reports: Record<string, object>) {
  return nodeFaults(
    IDS.map((id) => {
      const nodes = IDS.map((other) => ({ id: other, suspected: false, ...reports[`${id}>${other}`] }));
      const fields = id === 3 ? own : {};
      const status = fields && parseNodeStatus(JSON.stringify({ node: id, nodes, ...fields }));
      return { id, address: `host${id}:7000`, status, trouble: undefined };
    }),
    Date.now(),
  );
}

it.each<[string, string[], object | undefined, Record<string, object>]>([
  ['is well', [], {}, {}],
  ['has just restarted', [], {}, byBoth(suspected)],
  ['sends malformed fields', [], { slowDisk: { syncMs: 'x' }, nodes: [null, 7] }, {}],
  ['was killed', ['3 down'], undefined, byBoth({ ...suspected, refusesConnections: true })],
  ['is paused', ['3 silent'], undefined, byBoth(suspected)],
  ['answers only its peers', ['3 unreachable'], undefined, {}],
  ['answers only clients', ['3 cut-off'], {}, { ...byBoth(suspected), '3>1': suspected, '3>2': suspected }],
  ['has lost one link', ['1 link-cut', '3 link-cut'], {}, { '1>3': suspected, '3>1': suspected }],
  ['loses packets and blames a peer', ['3 lossy'], {}, { ...byBoth(erratic), '3>1': erratic }],
  ['loses packets on one link', ['1 lossy-link', '3 lossy-link'], {}, { '1>3': erratic, '3>1': erratic }],
  ['lacks bandwidth', ['3 congested'], {}, byBoth({ impairment: 'flooded' })],
  ['syncs slowly', ['3 slow-disk'], { slowDisk }, {}],
  ['syncs slowly and answers only its peers', ['3 slow-disk'], undefined, byBoth({ impairment: 'slow-disk' })],
  ['hangs in a sync', ['3 stalled-disk'], { diskStalled: true }, {}],
  ['is below its reserve', ['3 low-disk'], { diskLow: true }, {}],
  ['has found damage', ['3 damaged-file'], { scrub: { damage: [{ part: 'state', finding: 'a bad checksum' }] } }, {}],
  ['has no space', ['3 full-disk'], { diskStalled: true, diskLow: true, diskFull: true }, {}],
])('if n3 %s, the faults are %j', (_what, expected, own, reports) => {
  expect(faultsOf(own, reports).map(({ node, cause }) => `${node} ${cause}`)).toEqual(expected);
});

it('the text of a fault has the node, its address and the figures', () => {
  expect(faultsOf({ slowDisk }, {})[0].text).toMatch(/^n3 at host3:7000 has a slow disk: .* 600 ms, against 2 ms/);
  expect(faultsOf({ slowDisk: { ...slowDisk, readMs: 1500 } }, {})[0].text).toContain('a read takes 1500 ms');
});

it('names the damaged file of a rebuilt node while the rebuild is recent', () => {
  const lastRebuild = { atMs: Date.now(), damage: [{ part: 'state', finding: 'table-1 is missing' }] };
  expect(faultsOf({ scrub: { lastRebuild } }, {})).toMatchObject([
    { cause: 'recent-damage', text: expect.stringMatching(/^n3 at host3:7000 had a damaged file.*table-1/) },
  ]);
  expect(faultsOf({ scrub: { lastRebuild: { ...lastRebuild, atMs: Date.now() - 25 * 3_600_000 } } }, {})).toEqual([]);
});
