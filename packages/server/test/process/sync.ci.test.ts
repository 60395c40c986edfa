/**
 * What is acknowledged is synced: between the request and its reply, and between an accept and its answer, a segment of
 * the log is written and on disk. The system calls of a real server show it.
 */
import type { GroupId } from '@kvorum/common';
import { CLIENT_PATH, decodeAll, decodeCommands, decodeReplies, decodeRequests, decodeUtf8 } from '@kvorum/common';
import { sequencePaxosCodec } from '@kvorum/consensus';
import type { TestContext } from 'vitest';
import { expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import type { PlantedBug } from '@kvorum/test-support/servers/planted';
import { earlyCommits, unawaitedSync, withoutDsync } from '@kvorum/test-support/servers/planted';
import { asPlatform } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';
import type { SystemCall } from '@kvorum/test-support/servers/system-calls';
import { readTrace, straceCommand, whyNoTrace } from '@kvorum/test-support/servers/system-calls';
import { keyInGroup, onlyTo, TestClient } from '@kvorum/test-support/servers/test-client';
import { framesIn, framesOf } from '@kvorum/test-support/servers/websocket-frames';
import { frameAt } from '../../src/adapters/storage/frames.ts';
import { decodeHeader, HEADER_BYTES } from '../../src/adapters/storage/write-ahead-log/segment-format.ts';
import { decodePeerFrame } from '../../src/core/index.ts';

const LOG = /\/log\/segment-\d+$/;
const PUTS = 4;

/** Skips the test where strace cannot run, unless STRACE=required. */
function needTrace(context: TestContext): void {
  const reason = whyNoTrace();
  if (reason === undefined) return;
  if (process.env['STRACE'] === 'required') throw new Error(reason);
  context.skip(reason);
}

/**
 * What is wrong with what happened between a request with this text and the acknowledgement of it; undefined if
 * nothing.
 */
function fault(
  calls: readonly SystemCall[],
  text: string,
  isAcknowledgement: (call: SystemCall, request: SystemCall) => boolean,
): string | undefined {
  const request = calls.find(
    (call) => call.kind === 'read' && framesIn(call.bytes).some((frame) => frame.includes(text)),
  );
  if (request === undefined) return 'the request was not read';
  const acknowledgement = calls.find(
    (call) => call.begin > request.end && call.kind === 'write' && isAcknowledgement(call, request),
  );
  if (acknowledgement === undefined) return 'it was not acknowledged';
  const between = calls.filter((call) => call.begin > request.begin && call.begin < acknowledgement.begin);
  const ofLog = between.filter(({ target }) => LOG.test(target));
  const record = ofLog.find((call) => call.kind === 'write' && call.bytes.includes(text));
  if (record === undefined) return 'acknowledged before the record was written';
  const sync = record.syncs ? record : ofLog.find((call) => call.kind === 'sync' && call.begin > record.end);
  if (sync?.succeeded !== true || sync.end > acknowledgement.begin) return 'acknowledged before the record was synced';
  return undefined;
}

/** The next thing that leaves on the connection is the reply: the client asks for one thing at a time. */
const isReply = (call: SystemCall, request: SystemCall): boolean => call.target === request.target;

/** A server that is new makes its first segment, in a thousand writes that need no trace. */
async function restartTraced(
  cluster: Cluster,
  places: readonly number[],
  bug: PlantedBug = {},
  platform?: NodeJS.Platform,
): Promise<void> {
  const nodeOptions = [...(bug.nodeOptions ?? []), ...(platform ? asPlatform(platform) : [])];
  const restart = async (place: number): Promise<void> => {
    await cluster.server(place).end('SIGTERM');
    cluster.start(place, { ...bug, nodeOptions, wrapper: straceCommand(traceFile(cluster, place)) });
  };
  await Promise.all(places.map(restart));
  await cluster.healthy();
}

/** It is whole when its server has ended. */
const traceFile = (cluster: Cluster, place: number): string => cluster.bench.directory(`trace-${place}`);

/**
 * A client can have a reply before the call that sent it has returned, and is in the trace: a server that answers again
 * is past it.
 */
const pastReplies = (cluster: Cluster): Promise<void> => cluster.healthy();

/** Puts to a cluster of one under trace. Returns what is wrong with each of them. */
async function faultsOfPuts(
  bench: Bench,
  bug?: PlantedBug,
  platform?: NodeJS.Platform,
): Promise<(string | undefined)[]> {
  const cluster = await Cluster.form(bench, 1, { partitions: 1 });
  await restartTraced(cluster, [0], bug, platform);
  const client = cluster.client();
  const values = Array.from({ length: PUTS }, (_, number) => `the value of put ${number}`);
  for (const value of values) await client.put('key', value);
  await pastReplies(cluster);
  await cluster.node(0).kill();
  const calls = readTrace(traceFile(cluster, 0));
  return values.map((value) => fault(calls, value, isReply));
}

/**
 * Puts to a cluster of three, of which a follower is under trace. Returns what is wrong with its answers to the leader.
 */
async function faultsOfAccepts(bench: Bench, bug?: PlantedBug): Promise<(string | undefined)[]> {
  // On a busy machine, the default timeout would let the traced follower win an election.
  const cluster = await Cluster.form(bench, 3, { partitions: 3, flags: ['--election-timeout', '1000'] });
  await restartTraced(cluster, [2], bug);
  // The traced node must get the values from the leader only, so the client cannot reach it.
  const client = new TestClient(bench, [cluster.address(0)], onlyTo(cluster.address(0)));
  const layout = await client.layout();
  // The first member is the preferred leader. The traced node would soon take over a group that prefers it.
  const { node: traced } = await cluster.server(2).status();
  const group = layout.groups.findIndex(({ id, members }) => id > 0 && members[0] !== traced);
  await until('another leader', WAIT_MS_MAX, async () => (await cluster.leaderOf(group)) !== cluster.node(2));
  const key = keyInGroup(layout, group, 'key');
  const values = Array.from({ length: PUTS }, (_, number) => `the value of put ${number}`);
  for (const value of values) {
    await client.put(key, value);
    // The leader does not need this one's answer.
    await cluster.caughtUp();
  }
  await cluster.node(2).kill();
  const calls = readTrace(traceFile(cluster, 2));
  return values.map((value) => fault(calls, value, accepts(group)));
}

/** Whether the call sends an `accepted` of the group that covers the entries of the accept that was read. */
function accepts(group: GroupId): (call: SystemCall, request: SystemCall) => boolean {
  return (call, request) => {
    if (call.target !== request.target) return false;
    const asked = messagesOf(group, request).flatMap((message) =>
      message.type === 'accept' ? [message.from + message.entries.length] : [],
    );
    const end = Math.max(...asked);
    return messagesOf(group, call).some((message) => message.type === 'accepted' && message.acceptedIndex >= end);
  };
}

type PaxosMessage = ReturnType<typeof sequencePaxosCodec.readMessage>;

function messagesOf(group: GroupId, call: SystemCall): PaxosMessage[] {
  return framesIn(call.bytes)
    .flatMap((frame) => decodePeerFrame(frame))
    .flatMap((message) =>
      message.type === 'replica' && message.group === group
        ? [decodeAll(message.body, (reader) => sequencePaxosCodec.readMessage(reader))]
        : [],
    );
}

const NOT_SYNCED = /before the record was synced/;
const NOT_WRITTEN = /before the record was written/;

const bugs = [
  { wrong: 'nothing is synced', bug: withoutDsync, found: NOT_SYNCED },
  { wrong: 'a commit is reported before it is written', bug: earlyCommits(1), found: NOT_WRITTEN },
];

/** Puts to a cluster of three under trace, so many at a time. Returns what is wrong with any of it, once each. */
async function faultsUnderLoad(bench: Bench, outstanding: number, bug?: PlantedBug): Promise<string[]> {
  const cluster = await Cluster.form(bench, 3, { partitions: 3 });
  const places = [...cluster.nodes.keys()];
  await restartTraced(cluster, places, bug);
  const client = cluster.client();
  const values = Array.from({ length: Math.max(PUTS, 5 * outstanding) }, (_, number) => `(value ${number})`);
  const waiting = values.entries();
  const work = async (): Promise<void> => {
    for (const [number, value] of waiting) await client.put(`key-${number}`, value);
  };
  await Promise.all(Array.from({ length: outstanding }, work));
  await pastReplies(cluster);
  for (const server of cluster.servers) await server.end('SIGKILL');
  const traces = places.map((place) => readTrace(traceFile(cluster, place)));
  const commits = traces.map((calls) => logWrites(calls));
  print(
    `${values.length} puts, ${outstanding} at a time, in ${commits.map(({ length }) => length).join(', ')} commits`,
  );
  const synced = commits.map((writes) => endsByValue(writes.filter(({ syncs }) => syncs)));
  const replied = new Map(traces.flatMap((calls) => [...repliesToPuts(calls)]));
  const faults = values.map((value) => {
    const reply = replied.get(value);
    if (reply === undefined) return 'it was not acknowledged';
    const before = synced.filter((ends) => (ends.get(value) ?? Infinity) < reply.begin);
    return before.length < 2 ? 'acknowledged before a majority had synced it' : undefined;
  });
  return [...new Set([...faults, ...traces.map(faultOfCommits)])].filter((fault) => fault !== undefined);
}

/** Those that have returned: the end of the server may come in the middle of one. */
const logWrites = (calls: readonly SystemCall[]): SystemCall[] =>
  calls.filter(({ kind, target, succeeded }) => kind === 'write' && succeeded && LOG.test(target));

/** When the first write that has the value ended. */
function endsByValue(writes: readonly SystemCall[]): Map<string, number> {
  const ends = new Map<string, number>();
  for (const { bytes, end } of writes) {
    for (const [value] of bytes.toString('latin1').matchAll(/\(value \d+\)/g))
      if (!ends.has(value)) ends.set(value, end);
  }
  return ends;
}

/** The calls that sent clients the results of their puts, by value. */
function repliesToPuts(calls: readonly SystemCall[]): Map<string, SystemCall> {
  const replies = new Map<string, SystemCall>();
  const isClient = ({ kind, bytes }: SystemCall): boolean => kind === 'read' && bytes.includes(`GET ${CLIENT_PATH} `);
  for (const { target, begin } of calls.filter(isClient)) {
    const later = calls.filter(
      (call) => call.target === target && call.begin > begin && !call.bytes.includes('HTTP/1.1'),
    );
    const asked = new Map<number, readonly string[]>();
    for (const { payload } of framesOf(later.filter(({ kind }) => kind === 'read'))) {
      for (const { id, body } of decodeRequests(payload)) {
        if (body.type !== 'group' || body.request.type !== 'execute') continue;
        const commands = decodeCommands(body.request.commands).map(({ command }) => command);
        asked.set(
          id,
          commands.map((command) => (command.type === 'put' ? decodeUtf8(command.value) : '')),
        );
      }
    }
    for (const { payload, piece } of framesOf(later.filter(({ kind }) => kind === 'write'))) {
      for (const { id, body } of decodeReplies(payload)) {
        if (body.type === 'results') for (const value of asked.get(id) ?? []) replies.set(value, piece);
      }
    }
  }
  return replies;
}

/** Each write to the log is one commit as a whole, the one after that before it, and nothing else syncs the log. */
function faultOfCommits(calls: readonly SystemCall[]): string | undefined {
  if (calls.some(({ kind, target }) => kind === 'sync' && LOG.test(target))) return 'the log was synced by itself';
  let last: number | undefined;
  for (const [place, { bytes }] of logWrites(calls).entries()) {
    // A restarted server first makes the header of its newest segment durable.
    if (place === 0 && bytes.length === HEADER_BYTES && decodeHeader(bytes, 'the first write').segment > 0) continue;
    const commit = frameAt(bytes, 0, bytes.readUInt32BE(0));
    if (commit?.end !== bytes.length) return 'a write to the log was not one commit';
    if (commit.sequence !== (last ?? commit.sequence - 1) + 1) return 'a commit was written more than once';
    last = commit.sequence;
  }
  return undefined;
}

const noFaults = Array.from({ length: PUTS }, () => undefined);

it('a put is answered after its record was synced', async (context) => {
  needTrace(context);
  expect(await faultsOfPuts(testBench())).toEqual(noFaults);
});

it('as on macOS, a put is answered after an explicit sync of its record', { tags: 'release' }, async (context) => {
  needTrace(context);
  expect(await faultsOfPuts(testBench(), undefined, 'darwin')).toEqual(noFaults);
});

it(
  'as on macOS, the trace check catches a server that does not wait for the sync',
  { tags: 'release' },
  async (context) => {
    needTrace(context);
    const faults = await faultsOfPuts(testBench(), unawaitedSync, 'darwin');
    expect(faults.join('\n')).toMatch(NOT_SYNCED);
  },
);

it.for(sampleOf(bugs, 2))('the trace check catches a server if $wrong', async ({ bug, found }, context) => {
  needTrace(context);
  const faults = await faultsOfPuts(testBench(), bug);
  expect(faults.join('\n')).toMatch(found);
});

it.for(sampleOf([200, 1], 2))(
  'with %i at a time, puts are answered after a majority has synced them',
  async (outstanding, context) => {
    needTrace(context);
    expect(await faultsUnderLoad(testBench(), outstanding)).toEqual([]);
  },
);

it('the trace check catches early acknowledgements with 200 puts in flight', { tags: 'release' }, async (context) => {
  needTrace(context);
  const faults = await faultsUnderLoad(testBench(), 200, earlyCommits(2));
  expect(faults).toContain('acknowledged before a majority had synced it');
});

it('a follower sends accepted only after the record was synced', async (context) => {
  needTrace(context);
  expect(await faultsOfAccepts(testBench())).toEqual(noFaults);
});

it.for(bugs)('the trace check catches a follower if $wrong', { tags: 'release' }, async ({ bug, found }, context) => {
  needTrace(context);
  const faults = await faultsOfAccepts(testBench(), bug);
  expect(faults.join('\n')).toMatch(found);
});
