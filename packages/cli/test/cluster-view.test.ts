import { expect, test } from 'vitest';
import { surveyCluster } from '@kvorum/client/internal';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { reportStatus } from '../src/cluster/status-report.ts';
import { runCommands } from '../src/index.ts';
import type { Answers } from './scripted-nodes.ts';
import { allUp, layout, scriptNodes } from './scripted-nodes.ts';

const { cluster } = useCluster();
const clientWith = async (answers: Answers) => scriptNodes(await cluster().connect(), answers);
const view = async (answers: Answers, seen = layout) =>
  surveyCluster(await clientWith(answers), seen, { timeoutMs: 1000 });

test('with all nodes up, every group is "ok" and the view has leaders and hash ranges', async () => {
  const { nodes, groups } = await view(allUp);
  expect(groups.map((group) => group.state)).toEqual(['ok', 'ok', 'ok']);
  expect(groups[1]).toMatchObject({ leader: 1, ballot: 4, decidedIndex: 11, silent: [] });
  expect(groups[1]?.hashes).toEqual([0, 0x7fffffff]);
  expect(groups[2]?.hashes).toEqual([0x80000000, 0xffffffff]);
  expect(nodes[0]).toMatchObject({ id: 1, leads: [0, 1, 2], holds: [0, 1, 2], suspectedBy: [] });
});

test('a leader that only this client cannot reach is shown as "leader does not answer"', async () => {
  const answers = { 2: {}, 3: {} };
  const { nodes, groups } = await view(answers);
  expect(groups[1]).toMatchObject({ leader: 1, state: 'leader does not answer', silent: [1] });
  expect(nodes[0]).toMatchObject({ status: undefined, trouble: 'connection refused' });
});

test('a group has no leader if its leader is silent and both followers suspect it', async () => {
  const answers = { 2: { suspects: [1] }, 3: { suspects: [1] } };
  const { nodes, groups } = await view(answers);
  expect(groups[1]).toMatchObject({ leader: 0, state: 'no leader' });
  expect(nodes[0]?.suspectedBy).toEqual([2, 3]);
  expect(nodes[0]?.leads).toEqual([]);
});

test('if two nodes claim to lead, the one with the higher ballot is shown as leader', async () => {
  const answers = {
    1: { leading: true, ballot: 4, suspects: [2, 3] },
    2: { leading: true, leader: 2, ballot: 5, suspects: [1] },
    3: { leader: 2, ballot: 5, suspects: [1] },
  };
  expect((await view(answers)).groups[1]).toMatchObject({ leader: 2, ballot: 5, state: 'ok' });
});

test('status totals the transactions, and names the home group that blocks the oldest intent', async () => {
  const fields = { transactionAttempts: { decided: 5, conflict: 2, aborted: 1, unknown: 0 } };
  const groupFields = {
    1: { intents: 2, oldestIntentAgeMs: 42_500, oldestIntentHome: 2 },
    2: { leading: false, leader: 0, commitRecords: 1, intents: 1, oldestIntentAgeMs: 900, oldestIntentHome: 1 },
  };
  const lagging = { 1: { appliedIndex: 3, intents: 9, oldestIntentAgeMs: 99_000, oldestIntentHome: 2 } };
  const answers = { 1: { groupFields: { ...groupFields, ...lagging } }, 2: { leading: true, fields, groupFields } };
  const { json, lines } = reportStatus(await view({ ...answers, 3: { fields, groupFields } }), (_, text) => text);
  expect(json.transactions).toEqual({
    attempts: { decided: 10, conflict: 4, aborted: 2, unknown: 0 },
    intents: 3,
    commitRecords: 1,
    oldestIntent: { group: 1, home: 2, ageMs: 42_500 },
  });
  expect(lines).toEqual(
    expect.arrayContaining([
      'txns      across partitions: 10 decided, 4 conflicts, 2 aborted, 0 unknown',
      'intents   3 open, 1 commit record; the oldest is 42500 ms old, in group 1, with home group 2',
      'warning   a transaction has locked keys of group 1 for 42 s: its home, group 2, is unavailable',
    ]),
  );
});

test('status totals the backlog of indexes over the partitions, and does not count it as a fault', async () => {
  const groupFields = { 1: { unsettledRecords: 1000, orphanedEntries: 1 }, 2: { unsettledRecords: 200 } };
  const lagging = { 1: { appliedIndex: 3, unsettledRecords: 9999 } };
  const answers = { 1: { leading: true, groupFields }, 2: { groupFields }, 3: { groupFields: lagging } };
  const { json, lines } = reportStatus(await view(answers), (_, text) => text);
  expect(json.indexBacklog).toEqual({ unsettledRecords: 1200, orphanedEntries: 1 });
  expect(lines).toContain('indexes   1200 unsettled records, 1 orphan');
  expect(json.health.level).toBe('healthy');
});

test('status counts an index that is being built once, although every partition reports it', async () => {
  const groupFields = { 1: { unreadyIndexes: 2 }, 2: { unreadyIndexes: 1 } };
  const answers = { 1: { leading: true, groupFields }, 2: { groupFields }, 3: { groupFields } };
  const { json, lines } = reportStatus(await view(answers), (_, text) => text);
  expect(json.indexBacklog).toEqual({ unsettledRecords: 0, orphanedEntries: 0, unreadyIndexes: 2 });
  expect(lines).toContain('indexes   2 being built, 0 unsettled records, 0 orphans');
});

test('a group whose leader has lost both followers is shown as "no majority"', async () => {
  const answers = { 1: { leading: true, suspects: [2, 3] } };
  expect((await view(answers)).groups[1]).toMatchObject({ leader: 1, state: 'no majority', silent: [2, 3] });
});

test('learners do not count towards a majority', async () => {
  const one = { ...allUp, 2: { learner: true } };
  expect((await view(one)).groups[1]).toMatchObject({ leader: 1, state: 'ok' });
  expect((await view({ ...one, 3: { learner: true } })).groups[1]).toMatchObject({ leader: 1, state: 'no majority' });
});

test('a leaderless ABD group is "ok" with all members up, and "does not serve" with one of three', async () => {
  const groups = layout.groups.map((group) => ({ ...group, protocol: 'abd' }));
  const of = async (answers: Answers) => (await view(answers, { ...layout, groups })).groups[1];
  expect(await of(allUp)).toMatchObject({ isLed: false, leader: 0, state: 'ok' });
  expect(await of({ 1: { suspects: [2, 3] } })).toMatchObject({ leader: 0, state: 'does not serve' });
});

test.each([
  ['feedc0de', 'n1 answers at its address'],
  ['c0ffee', 'cluster c0ffee answers at its address'],
  ['', 'a server without a cluster answers at its address'],
])('the view reports a different server at the address of a node (cluster id "%s")', async (clusterId, trouble) => {
  const answers = { ...allUp, 3: { node: 1, clusterId } };
  expect((await view(answers)).nodes[2]).toMatchObject({ status: undefined, trouble });
});

test('"groups", "nodes" and "status" show a node that does not answer', async () => {
  const client = await clientWith({ 1: { leading: true }, 2: {} });
  const streams = new Streams();
  const options = { client, output: streams.output, error: streams.error, env: {} };
  expect(await runCommands(options, { type: 'text', text: 'groups; nodes; status' })).toBe(0);
  expect(streams.out).toBe(
    [
      'GROUP  KEYS               MEMBERS    LEADER  BALLOT  DECIDED  APPLIED  STATE',
      '0      the layout         n1 n2 n3!  n1      4       10       10       ok',
      '1      00000000-7fffffff  n1 n2 n3!  n1      4       11       11       ok',
      '2      80000000-ffffffff  n1 n2 n3!  n1      4       12       12       ok',
      '! does not answer',
      'NODE  ADDRESS         LEADS  HOLDS  STATE',
      'n1    127.0.0.1:7001  0-2    0-2    up',
      'n2    127.0.0.1:7002  -      0-2    up',
      'n3    127.0.0.1:7003  -      0-2    no answer: connection refused',
      'cluster   feedc0de',
      'health    degraded. n3 does not answer, but all 2 partitions are available.',
      'epoch     1',
      'protocol  sequence-paxos',
      'nodes     2 of 3 up',
      'groups    3 of 3 with a leader',
      'release   0.8.0 on n1 n2',
      'version   cluster version 1',
      'warning   n3 at 127.0.0.1:7003 does not answer here, although other nodes reach it; check the network to it',
      'warning   the loss of n1 or n2 would cost a quorum (3 groups at risk); bring back the members that are down or recovering',
      'warning   self-healing has no target for the replicas of n3; start a spare, unless that node will return',
      '',
    ].join('\n'),
  );
});

test.each<[string, Answers, string, string]>([
  ['a leader without a majority', { 1: { leading: true, suspects: [2, 3] } }, '0-2', '3 of 3'],
  ['a leader that does not answer here', { 2: {}, 3: {} }, '0-2', '3 of 3'],
  ['no leader', { 2: { suspects: [1] }, 3: { suspects: [1] } }, '-', '0 of 3'],
])('nodes, groups and status agree about leaders: %s', async (trouble, answers, leads, led) => {
  const client = await clientWith(answers);
  const streams = new Streams();
  const options = { client, output: streams.output, error: streams.error, env: {} };
  expect(await runCommands(options, { type: 'text', text: 'nodes; status' })).toBe(0);
  expect(streams.out).toMatch(new RegExp(`^n1 +127.0.0.1:7001 +${leads} `, 'm'));
  expect(streams.out).toMatch(new RegExp(`^groups +${led} with a leader$`, 'm'));
  expect(streams.out).toMatch(new RegExp(`^3 groups have ${trouble}: 0 1 2$`, 'm'));
  const json = new Streams();
  await runCommands({ ...options, output: json.output, json: true }, { type: 'text', text: 'nodes; status' });
  const [nodes, status] = json.out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  const { nodes: all } = nodes as { nodes: { leads: number[] }[] };
  expect(status).toMatchObject({ groups: { withLeader: all.flatMap((node) => node.leads).length } });
});

test.each([
  { low: [2], warning: 'n2 is low on disk space: writes continue on the other nodes' },
  { low: [2, 3], warning: 'n2, n3 are low on disk space: 2 of 2 partitions refuse writes that add data' },
])('the warning for low disk space on nodes $low says whether writes continue', async ({ low, warning }) => {
  const fields = { diskLow: true };
  const { findings } = await view({ ...allUp, ...Object.fromEntries(low.map((id) => [id, { fields }])) });
  const warnings = findings.filter(({ kind }) => kind === 'warning').map(({ text }) => text);
  expect(warnings).toEqual([`${warning}; delete keys or free disk space`]);
});

test("a full disk's warning advises replacing the node, or freeing space if it is the only replica", async () => {
  const answers = { ...allUp, 2: { fields: { diskLow: true, diskFull: true } } };
  const textsOf = async (seen: typeof layout) => (await view(answers, seen)).findings.map(({ text }) => text);
  expect(await textsOf(layout)).toContainEqual(expect.stringMatching(/^n2 has used up its reserve.*--replace n2$/));
  const groups = layout.groups.map((group) => ({ ...group, members: [2] }));
  expect(await textsOf({ ...layout, groups })).toContainEqual(
    expect.stringMatching(/^n2 has used up its reserve.*; free disk space there$/),
  );
});
