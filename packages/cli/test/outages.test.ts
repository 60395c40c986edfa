import { expect, test, vi } from 'vitest';
import type { Layout } from '@kvorum/common';
import { surveyCluster } from '@kvorum/client/internal';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';
import { reportForming, reportStatus } from '../src/cluster/status-report.ts';
import type { Answers, Facts } from './scripted-nodes.ts';
import { allUp, layout as oldLayout, scriptNodes } from './scripted-nodes.ts';

const { cluster } = useCluster();
const layout: Layout = { ...oldLayout, clusterVersion: 8 };
const view = async (answers: Answers, seen = layout) =>
  surveyCluster(scriptNodes(await cluster().connect(), answers), seen, { timeoutMs: 1000 });
const inAllGroups = (fields: object) => ({ 0: fields, 1: fields, 2: fields });

const idle: Facts = { leader: 0 };
const alone: Facts = { leader: 0, suspects: [2, 3] };
const repaired: Facts = { leader: 0, learner: true, groupFields: inAllGroups({ logLength: 0 }) };
const stale: Facts = { leader: 0, learner: true, groupFields: inAllGroups({ logLength: 9 }) };
const full: Facts = { fields: { diskFull: true, diskStalled: true, diskLow: true } };
const stalled: Facts = { fields: { diskStalled: true } };
const without = (node: number, facts: Facts): Facts => ({ ...facts, suspects: [node] });

test.each<[string, Answers, string, RegExp]>([
  [
    'two nodes are down',
    { 1: alone },
    'down',
    /n2, n3 are down or cut off.*start or reconnect n2, n3.*Only if.*recover/,
  ],
  ['the leader is left alone', { 1: { ...alone, leading: true } }, 'down', /start or reconnect n2, n3/],
  ['no node answers', {}, 'down', /start or reconnect n1, n2, n3.*Only if.*server salvage/],
  [
    'two nodes run on empty directories',
    { 1: alone, 2: { node: 0 }, 3: { clusterId: '' } },
    'down',
    /n2, n3 have other servers at their addresses.*with their data.*recover/,
  ],
  [
    'one node is repaired, and one down',
    { 1: without(3, idle), 2: without(3, repaired) },
    'down',
    /n2 has lost its data and n3 is down or cut off\. To lose nothing, start or reconnect n3/,
  ],
  [
    'two nodes are repaired',
    { 1: idle, 2: repaired, 3: repaired },
    'lost-data',
    /n2, n3 have lost their data, so waiting does not help.* hold, run "kvorum cluster recover"/,
  ],
  [
    'two nodes are repaired, and the one with the data is down',
    { 2: without(1, repaired), 3: without(1, repaired) },
    'lost-data',
    /first start or reconnect n1 with its data if you can, and then run "kvorum cluster recover"/,
  ],
  ['only a stale copy has data', { 1: stale, 2: repaired, 3: repaired }, 'lost-data', /cluster recover/],
  ['all nodes are repaired', { 1: repaired, 2: repaired, 3: repaired }, 'no-replica', /salvage.*recover.*restore/],
  [
    'the disks of a majority take no writes',
    { 1: { leading: true }, 2: full, 3: stalled },
    'disk',
    /free disk space on n2, and check the disk of n3\. Only if that is impossible, stop n2, n3 and run/,
  ],
  [
    'one disk is full, and one node down',
    { 1: without(3, idle), 2: { ...full, leader: 0, suspects: [3] } },
    'down',
    /start or reconnect n3 with its data, and free disk space on n2/,
  ],
  [
    'all links are cut',
    { 1: alone, 2: { leader: 0, suspects: [1, 3] }, 3: { leader: 0, suspects: [1, 2] } },
    'links',
    /n1, n2, n3 are up.*Repair the network between them, which loses nothing$/,
  ],
  [
    'the link between the two voters is cut',
    { 1: without(2, idle), 2: without(1, idle), 3: repaired },
    'links',
    /n1, n2 are up/,
  ],
  ['only this client misses the leader', { 2: {}, 3: {} }, 'unreachable', /from here to n1$/],
  ['the leader has just died', { 2: { suspects: [1] }, 3: { suspects: [1] } }, 'election', /logs of n2, n3$/],
])('status names the cause and the remedy if %s', async (_, answers, cause, remedy) => {
  const { json, lines } = reportStatus(await view(answers), (_color, text) => text);
  expect(json.outages).toEqual([{ cause, groups: [0, 1, 2], text: expect.stringMatching(remedy) as string }]);
  expect(lines.at(-1)).toBe(json.outages?.[0]?.text);
});

test.each<[string, Answers]>([
  ['all nodes are up', allUp],
  ['one node is down', { 1: { leading: true, suspects: [3] }, 2: { suspects: [3] } }],
  ['one node is repaired', { ...allUp, 3: repaired }],
  ['only this client misses the followers', { 1: { leading: true } }],
])('there is no outage if %s', async (_, answers) => {
  expect((await view(answers)).outages).toEqual([]);
});

test('each group has its own cause, judged by its latest voters', async () => {
  const groupFields = { 0: { leading: false, leader: 0 }, 2: { configuration: 1, voters: [3] } };
  const answers = { 1: { leading: true, suspects: [3], groupFields }, 2: { suspects: [3], groupFields } };
  expect((await view(answers)).outages).toMatchObject([
    { cause: 'down', groups: [2] },
    { cause: 'election', groups: [0] },
  ]);
});

test('a salvage precedes the recovery, and a group without a running member needs its keys back', async () => {
  expect((await view({ 1: alone })).outages[0]?.text).toMatch(/data of n2, n3 with .*salvage.*recover.*may be lost$/);
  const groups = layout.groups.map((group) => ({ ...group, members: [group.id === 2 ? 3 : 1] }));
  const answers = { 1: { leading: true, suspects: [3], groupFields: { 2: { group: 1 } } } };
  expect((await view(answers, { ...layout, groups })).outages).toMatchObject([
    { groups: [2], text: expect.stringMatching(/salvage.*recover.*No member of group 2 runs.*client restore/) },
  ]);
});

test('the last resort is a command that the cluster accepts', async () => {
  const textOf = async (facts: Facts, seen: Layout) => (await view({ 1: facts }, seen)).outages[0]?.text;
  expect(await textOf(alone, oldLayout)).toMatch(/impossible, stop all servers, run "kvorum server salvage/);
  const groups = layout.groups.map((group) => ({ ...group, protocol: 'raft' }));
  expect(await textOf(alone, { ...layout, groups })).toMatch(/impossible, restore a backup/);
  const secured = { ...alone, fields: { security: { mode: 'secured' } } };
  expect(await textOf(secured, layout)).toContain('"kvorum cluster recover --security-dir DIR"');
});

test('no warning advises emptying a full disk whose data the quorum needs', async () => {
  expect(JSON.stringify((await view({ ...allUp, 2: full, 3: full })).findings)).not.toContain('--replace');
});

async function reportWithoutLayout(answers: Answers) {
  const client = scriptNodes(await cluster().connect(), answers);
  vi.spyOn(client, 'layout', 'get').mockReturnValue(undefined);
  vi.spyOn(client, 'servers', 'get').mockReturnValue(layout.nodes.map(({ address }) => address));
  // The layout arrives only after the statuses.
  vi.spyOn(client, 'ready').mockImplementation(() => new Promise((resolve) => setImmediate(resolve, layout)));
  return reportForming({ client, signal: new AbortController().signal, timeoutMs: 1000 });
}

test('a forming cluster gets a remedy, unless another of the given servers is a member', async () => {
  const forming = { fields: { state: 'forming', present: 1, wanted: 3, joinProblem: 'connection refused' } };
  expect((await reportWithoutLayout({ 1: forming }))?.lines).toEqual([
    '127.0.0.1:7001: The cluster is forming, with 1 of 3 nodes present.',
    expect.stringMatching(/^no group has a leader yet: connection refused\. Start the other servers/),
  ]);
  expect(await reportWithoutLayout({ 1: forming, 3: alone })).toBeUndefined();
});

const WAIT = 'the data has cluster version 3; start 0.9 on a majority';
const unfinalized = { clusterVersion: 3, clusterVersionMax: 8 };
const waiting: Facts = {
  suspects: [1, 2],
  fields: { ...unfinalized, clusterVersionMax: 9, groups: [], joinProblem: WAIT, warnings: [WAIT] },
};

test('a node that waits to raise its data has no layout, and is reported with its remedies', async () => {
  expect((await reportWithoutLayout({ 2: waiting }))?.json).toMatchObject({
    address: '127.0.0.1:7002',
    health: { level: 'unavailable', sentence: 'This node waits to raise its data from cluster version 3.' },
    outages: [{ cause: 'raise', text: WAIT }],
  });
  expect(await reportWithoutLayout({ 1: { fields: unfinalized }, 2: waiting })).toBeUndefined();
});

test('a node that waits among those of the previous release does not count as a voter', async () => {
  const seen = { ...layout, clusterVersion: 3 };
  const first = { leading: true, suspects: [3], fields: unfinalized };
  const mixed = await view({ 1: first, 2: { fields: unfinalized }, 3: waiting }, seen);
  expect(reportStatus(mixed, (_, text) => text).json.upgrade).toBe('in-progress');
  expect(mixed.findings.map(({ text }) => text)).toEqual([
    expect.stringMatching(/^n3 at .* serves nothing until the cluster version is raised/),
    expect.stringMatching(/^the cluster has version 3.*run 0.8 on every node, then "kvorum cluster finalize"$/),
    `n3: ${WAIT}`,
    expect.stringMatching(/^the loss of n1 or n2 would cost a quorum/),
  ]);
  expect((await view({ 1: alone, 3: waiting }, seen)).outages).toMatchObject([
    { cause: 'down', text: expect.stringMatching(/n2 is down or cut off and n3 waits for the raise/) },
  ]);
});
