/** The faults of three hosts with two nodes each: n1 and n2 on host a, n3 and n4 on b, n5 and n6 on c. */
import { expect, it } from 'vitest';
import { nodeFaults } from '../../src/cluster/status/node-faults.ts';
import { parseNodeStatus } from '../../src/cluster/status/node-status.ts';

const IDS = [1, 2, 3, 4, 5, 6];
const suspected = { suspected: true };
const erratic = { impairment: 'erratic' };
const hostOf = (id: number) => 'aabbcc'[id - 1];
const all = (cause: string, ...ids: number[]) => ids.map((id) => `${id} ${cause}`);

/** With the direction `a>c`, the nodes of host a make the report about those of host c. */
function faultsOf(report: object, directions: string[]) {
  const answers = IDS.map((id) => {
    const nodes = IDS.map((other) => ({
      id: other,
      ...(directions.includes(`${hostOf(id)}>${hostOf(other)}`) && report),
    }));
    const status = parseNodeStatus(JSON.stringify({ node: id, nodes }));
    return { id, address: `${hostOf(id)}:700${id}`, status, trouble: undefined };
  });
  return nodeFaults(answers, 0).map(({ node, cause }) => `${node} ${cause}`);
}

it.each<[string, string[], object, string[]]>([
  ['is cut off', all('cut-off', 5, 6), suspected, ['a>c', 'b>c', 'c>a', 'c>b']],
  ['has lost one link', all('link-cut', 1, 2, 5, 6), suspected, ['a>c', 'c>a']],
  ['loses packets and blames another', all('lossy', 5, 6), erratic, ['a>c', 'b>c', 'c>a']],
  ['loses packets on one link', all('lossy-link', 1, 2, 5, 6), erratic, ['a>c', 'c>a']],
  ['lacks bandwidth both ways', all('congested', 5, 6), { impairment: 'flooded' }, ['a>c', 'b>c', 'c>a', 'c>b']],
])('if host c %s, the faults are %j', (_what, expected, report, directions) => {
  expect(faultsOf(report, directions)).toEqual(expected);
});
