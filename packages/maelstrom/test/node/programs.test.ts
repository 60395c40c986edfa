/** Tests of single programs, for cases that no workload reaches. */
import { expect, it } from 'vitest';
import type { Body } from '../../src/index.ts';
import { MaelstromNode } from '../../src/index.ts';
import { loadProgram } from '../../src/programs/index.ts';
import { Chance } from '../../src/workbench/random.ts';
import { VirtualClock } from '../../src/workbench/virtual-clock.ts';

/** Sends the requests to a single node, and returns its replies by the id of their request. */
async function repliesOf(
  program: string,
  name: string,
  bodies: readonly Body[],
  src = 'c1',
): Promise<ReadonlyMap<number, Body>> {
  const clock = new VirtualClock();
  const replies = new Map<number, Body>();
  const write = (line: string): void => {
    const { body } = JSON.parse(line) as { body: Body };
    if (body.in_reply_to !== undefined) replies.set(body.in_reply_to, body);
  };
  const node = new MaelstromNode({ clock, random: new Chance(1, name), write, log: () => undefined });
  (await loadProgram(program, []))(node);
  const init = { type: 'init', msg_id: 1, node_id: name, node_ids: [name] };
  for (const body of [init, ...bodies]) {
    node.take({ src, dest: name, body });
    await clock.run(new Promise<void>((resolve) => void clock.setTimer(2000, resolve)));
  }
  return replies;
}

it.each(['lin-kv', 'kafka'])('%s takes any name for a node', async (program) => {
  const request = program === 'kafka' ? { type: 'send', key: '1', msg: 1 } : { type: 'write', key: 1, value: 1 };
  const replies = await repliesOf(program, 'Zoë 1', [{ ...request, msg_id: 2 }]);
  expect([...replies.values()].map(({ type }) => type)).toEqual(['init_ok', `${request.type}_ok`]);
});

it.each([null, 1, [], ['n0', 1, 1, [['x']]], ['n9', 1, 1, []]])(
  'a malformed command from a peer is refused, and the next transaction succeeds: %j',
  async (command) => {
    const bodies = [
      { type: 'transactions: offer', msg_id: 2, command },
      { type: 'txn', msg_id: 3, txn: [['append', 1, 1]] },
    ];
    const replies = await repliesOf('txn-list-append', 'n0', bodies, 'n0');
    expect(replies.get(2)).toMatchObject({ type: 'error', code: 12 });
    expect(replies.get(3)).toMatchObject({ type: 'txn_ok' });
  },
);

it.each([
  ['txn-list-append', (value: unknown) => ({ type: 'txn', txn: [['append', 1, value]] })],
  ['broadcast', (value: unknown) => ({ type: 'broadcast', message: value })],
  ['kafka-single', (value: unknown) => ({ type: 'send', key: '1', msg: value })],
])('%s refuses a value that is nested too deeply, and keeps serving', async (program, request) => {
  const nested = (levels: number): unknown => JSON.parse('['.repeat(levels) + ']'.repeat(levels));
  const replies = await repliesOf(program, 'n0', [
    { ...request(nested(5000)), msg_id: 2 },
    { ...request(nested(490)), msg_id: 3 },
    program === 'kafka-single'
      ? { type: 'poll', offsets: { 1: 0 }, msg_id: 4 }
      : { ...(program === 'broadcast' ? { type: 'read' } : request(1)), msg_id: 4 },
  ]);
  expect(replies.get(2)).toMatchObject({ type: 'error', code: 12 });
  expect([3, 4].map((id) => replies.get(id)?.type)).not.toContain('error');
  expect(replies.size).toBe(4);
});

it.each([
  ['echo', { type: 'echo', echo: 2 ** 53 }],
  ['lin-kv', { type: 'write', key: 1, value: { deep: [2 ** 53] } }],
  ['txn-rw-register', { type: 'txn', txn: [['w', 1, -(2 ** 53)]] }],
])('%s refuses an integer outside the safe range', async (program, request) => {
  const replies = await repliesOf(program, 'n0', [{ ...request, msg_id: 2 }]);
  expect(replies.get(2)).toMatchObject({ type: 'error', code: 12 });
});

it('a peer-only message from a client is refused as unsupported', async () => {
  const replies = await repliesOf('broadcast', 'n0', [{ type: 'check', msg_id: 2, has: { n0: -1e8 } }]);
  expect(replies.get(2)).toMatchObject({ type: 'error', code: 10 });
});

it('a counter refuses an addition that would leave the safe integer range', async () => {
  const add = { type: 'add', delta: Number.MAX_SAFE_INTEGER };
  const replies = await repliesOf('pn-counter', 'n0', [
    { ...add, msg_id: 2 },
    { ...add, msg_id: 3 },
    { type: 'read', msg_id: 4 },
  ]);
  expect(replies.get(3)).toMatchObject({ type: 'error', code: 22 });
  expect(replies.get(4)).toMatchObject({ value: Number.MAX_SAFE_INTEGER });
});

it('lin-kv refuses a value that is too large for a frame', async () => {
  const replies = await repliesOf('lin-kv', 'n0', [
    { type: 'write', key: 1, value: 'x'.repeat(9 * 1024 * 1024), msg_id: 2 },
  ]);
  expect(replies.get(2)).toMatchObject({ type: 'error', code: 12 });
});

it.each([
  ['kafka', (text: string) => ({ type: 'send', key: '1', msg: text })],
  ['txn-list-append', (text: string) => ({ type: 'txn', txn: [['append', 1, text]] })],
])('%s refuses a value that is too large for the log, and keeps serving', async (program, request) => {
  const replies = await repliesOf(program, 'n0', [
    { ...request('x'.repeat(9 * 1024 * 1024)), msg_id: 2 },
    { ...request('x'), msg_id: 3 },
  ]);
  expect(replies.get(2)).toMatchObject({ type: 'error', code: 12 });
  expect(replies.get(3)?.type).toMatch(/_ok$/);
});

it('lin-kv keeps its first link reports under 3,000 characters in a cluster of 100 nodes', async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  const node = new MaelstromNode({ clock, random: new Chance(1, 'n0'), write, log: () => undefined });
  (await loadProgram('lin-kv', []))(node);
  const names = Array.from({ length: 100 }, (_, place) => `n${place}`);
  node.take({ src: 'c1', dest: 'n0', body: { type: 'init', msg_id: 1, node_id: 'n0', node_ids: names } });
  node.take({ src: 'c1', dest: 'n0', body: { type: 'read', msg_id: 2, key: 1 } });
  await clock.run(new Promise<void>((resolve) => void clock.setTimer(200, resolve)));
  const reports = lines.filter((line) => line.includes('"reports"'));
  expect(reports.length).toBeGreaterThanOrEqual(99);
  expect(Math.max(...reports.map(({ length }) => length))).toBeLessThan(3000);
});

it.each(['kafka', 'kafka-single'])('%s omits keys without new messages from a poll', async (program) => {
  const replies = await repliesOf(program, 'n0', [
    { type: 'send', key: 'new', msg: 7, msg_id: 2 },
    { type: 'send', key: 'read', msg: 8, msg_id: 3 },
    { type: 'poll', offsets: { new: 0, read: 1, unwritten: 0 }, msg_id: 4 },
  ]);
  expect(replies.get(4)?.['msgs']).toEqual({ new: [[0, 7]] });
});
