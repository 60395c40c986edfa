/**
 * What the parts cost by themselves: `npm run bench -- micro`. Prints for a put of 100 bytes, of which 100 travel
 * together, how many of them each part does in a second, and the bytes that one leaves for the garbage collector. Times
 * differ from machine to machine; bytes hardly do, and with `--check` more of them than the figures below is an error.
 *
 * It needs `--expose-gc`, and room for all that a case leaves, so that nothing is collected while it is counted: see
 * package.json.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import {
  decodeReplies,
  decodeRequests,
  defaultSettings,
  encodeCommands,
  encodeReplies,
  encodeRequests,
  encodeUtf8,
  MetricsRegistry,
} from '@kvorum/common';
import { SequencePaxos } from '@kvorum/consensus';
import { checkHistory } from '@kvorum/linearizability';
import { encodeBatch, protocols } from '@kvorum/server/core';
import { ManualClock, MemoryStateStorage } from '@kvorum/testing';
import { lookUpSealed } from '../packages/server/dist/core/storage/look-up.js';
import { openFiles } from '../packages/server/dist/adapters/storage/storage-files.js';
import { WriteAheadLog } from '../packages/server/dist/adapters/storage/write-ahead-log/write-ahead-log.js';
import { ClientEndpoint } from '../packages/server/dist/core/requests/client-endpoint.js';
import { RequestMetrics } from '../packages/server/dist/core/requests/request-metrics.js';
import { Router } from '../packages/server/dist/core/requests/router.js';
import { KeyValueMachine } from '../packages/server/dist/core/state/key-value-machine.js';
import { GroupState } from '../packages/server/dist/core/state/group-state.js';
import { RecordCache } from '../packages/server/dist/core/state/key-value/record-cache.js';
import { World } from '../simulations/dist/world/world.js';
import { table } from './lib/table.js';

const BATCH = 100;
const ROUNDS = 300;
/** Of what is allowed, for other versions of Node.js. */
const MARGIN = 1.25;
const GROUP = 1;
const SESSION = 1;

/** What is to be closed at the end. */
const opened = [];
const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-micro-'));
/** Each makes its round of a batch, and says what one command may leave. */
const cases = {
  'requests, encoded and decoded': { bytes: 300, round: requests() },
  'replies, encoded and decoded': { bytes: 130, round: replies() },
  'through endpoint and router, and answered': { bytes: 60, round: endpoint() },
  'consensus of three members': { bytes: 160, round: consensus() },
  // The history copies each change into a segment, and notes what it replaces. Every flush writes the open segment
  // again, and its previous values.
  'applied to the state': { bytes: 380, round: applied(() => undefined) },
  'applied, and made records of': { bytes: 2400, round: applied(takeRecords) },
  'synced to the log': { bytes: 200, round: await log() },
  // On a busy machine, the compiler needs longer to optimize the checker.
  'checked for linearizability': { bytes: 2100, warmUp: 1200, round: checked() },
  // The change rings double at 32,768 and 65,536 puts. The measured rounds lie in between, so that only garbage counts.
  'simulated, from the client to three disks and back': {
    // Each replica copies a change into a segment of its history, and that into a record.
    bytes: 3700,
    warmUp: 340,
    rounds: 100,
    round: simulated((put) => put),
  },
  'simulated, a get of the same': { bytes: 1200, rounds: 100, round: simulated(({ key }) => ({ type: 'get', key })) },
};

let isTooMuch = false;
const row = table(['part', 'a second', 'bytes left', 'allowed']);
for (const [name, { bytes: allowed, warmUp = ROUNDS, rounds = ROUNDS, round }] of Object.entries(cases)) {
  for (let i = 0; i < warmUp; i += 1) await round();
  globalThis.gc();
  // What buffers had is given back a moment later.
  await delay(20);
  const before = memory();
  const startMs = performance.now();
  for (let i = 0; i < rounds; i += 1) await round();
  const seconds = (performance.now() - startMs) / 1000;
  const bytes = (memory() - before) / rounds / BATCH;
  isTooMuch ||= bytes > allowed * MARGIN;
  row(name, (rounds * BATCH) / seconds, Math.round(bytes), allowed);
}
for (const each of opened) await each.close();
await rm(directory, { recursive: true, force: true });
if (process.argv.includes('--check') && isTooMuch) {
  process.stderr.write('a part leaves more than it is allowed to: say why in benchmarks/micro.js, or mend it\n');
  process.exitCode = 1;
}

function memory() {
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** With sequences that no round had before. */
function numbered(round) {
  return Array.from({ length: BATCH }, (_, place) => ({
    sequence: 1 + round * BATCH + place,
    command: { type: 'put', key: encodeUtf8(`key-${place}`), value: new Uint8Array(100).fill(65) },
  }));
}

function requestFrame(id, commands) {
  const request = {
    type: 'execute',
    group: GROUP,
    session: SESSION,
    floor: 1,
    after: 0,
    commands: encodeCommands(commands),
  };
  return encodeRequests([{ id, body: { type: 'group', forward: false, request } }]);
}

function requests() {
  const commands = numbered(0);
  return () => decodeRequests(requestFrame(1, commands));
}

function written() {
  const results = Array.from({ length: BATCH }, (_, place) => ({ type: 'written', version: 1000 + place }));
  return { type: 'results', results, served: { node: 1, ballot: 1, revision: 2000 } };
}

function replies() {
  const body = written();
  return () => decodeReplies(encodeReplies([{ id: 1, body }]));
}

/** The replica answers at once. */
function endpoint() {
  const [clock, reply, settings] = [new ManualClock(), written(), defaultSettings];
  const layout = { routing: 'tag', groups: [0, GROUP].map((id) => ({ id, protocol: 'sequence-paxos', members: [1] })) };
  let served = 0;
  const admit = (_replica, _request, waiter) => {
    served += 1;
    waiter.reply(reply);
  };
  const router = new Router({
    self: 1,
    incarnation: 1,
    clock,
    settings,
    protocols,
    layout: () => layout,
    replica: () => ({ serves: true }),
    admit,
  });
  const metrics = new MetricsRegistry();
  const measures = { clock, metrics, requests: new RequestMetrics(metrics) };
  const endpoint = new ClientEndpoint(
    ({ request }, responder) => router.submit(request, false, responder),
    () => undefined,
    settings,
    measures,
  );
  const link = endpoint.open({ send: () => undefined, backlogBytes: () => 0 });
  const frames = Array.from({ length: 2 * ROUNDS }, (_, round) => requestFrame(round, numbered(round)));
  return () => {
    const before = served;
    endpoint.onFrame(link, frames[served]);
    endpoint.flush();
    if (served === before) throw new Error('the request did not reach the replica');
  };
}

/** Four clients at one key at a time. */
function checked() {
  const calls = Array.from({ length: BATCH }, (_, place) => {
    const [invokedAt, returnedAt] = [2 * place, 2 * place + 7];
    const when = { invokedAt, returnedAt, order: [invokedAt, returnedAt] };
    return { client: place % 4, key: 'key', ...when, kind: 'put', value: `${place}`, result: { version: place + 1 } };
  });
  return () => {
    if (checkHistory(calls).verdict !== 'linearizable') throw new Error('the history is linearizable');
  };
}

/** `operationOf`: what is asked in place of each put, once that is stored. */
function simulated(operationOf) {
  const world = new World({ seed: 1, nodes: 3, partitions: 1, replication: 3 });
  world.startAll();
  const { core } = world.client();
  const puts = numbered(0).map(({ command }) => command);
  const serve = (operations) => {
    let done = 0;
    const count = (outcome) => (done += outcome instanceof Error ? 0 : 1);
    for (const operation of operations) core.submit(operation, 5000, count);
    if (!world.runUntil(() => done === BATCH, 5000)) throw new Error('the simulated operations were not answered');
  };
  serve(puts);
  world.runFor(3 * defaultSettings.timings.flushIntervalMs);
  const operations = puts.map(operationOf);
  return () => serve(operations);
}

/** Messages arrive and writes are done at once. */
function consensus() {
  const members = [1, 2, 3];
  const replicas = new Map(members.map((self) => [self, new SequencePaxos({ self, members })]));
  const inputs = [];
  const step = (node, input) => {
    const { persist, send, sendAfterPersist } = replicas.get(node).step([input]);
    for (const { to, message } of [...send, ...sendAfterPersist])
      inputs.push([to, { type: 'message', from: node, message }]);
    if (persist !== undefined) inputs.push([node, { type: 'persisted', receipt: persist.receipt }]);
  };
  const settle = () => {
    for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) step(...next);
  };
  const leader = () => members.find((node) => replicas.get(node).leading);
  while (leader() === undefined) {
    for (const node of members) {
      const others = members.filter((other) => other !== node);
      step(node, {
        type: 'heartbeat-round',
        replies: new Map(others.map((other) => [other, replicas.get(other).heartbeat()])),
      });
      settle();
    }
  }
  const payload = new Uint8Array(120 * BATCH);
  return () => {
    step(leader(), { type: 'propose', ticket: 1, entry: { kind: 'command', payload } });
    settle();
  };
}

function applied(then) {
  const storage = new MemoryStateStorage();
  storage.commits.immediate = true;
  const metrics = new MetricsRegistry();
  const machine = new KeyValueMachine(GROUP, storage, { cache: new RecordCache(2 ** 24), metrics });
  const state = new GroupState(GROUP, storage, machine, { settings: defaultSettings, metrics });
  // The header turns the history on.
  const elapsed = { elapsedMs: 0, outageMs: 0, header: { wallMs: 0, shares: 1, clusterVersion: 5 } };
  state.apply(0, encodeBatch({ ...elapsed, commands: [{ type: 'open-session' }] }));
  const payloads = Array.from({ length: 2 * ROUNDS }, (_, round) => {
    const execute = {
      type: 'execute',
      session: SESSION,
      floor: 1 + round * BATCH,
      after: 0,
      commands: encodeCommands(numbered(round)),
    };
    return encodeBatch({ ...elapsed, commands: [execute] });
  });
  let index = 0;
  return () => {
    state.apply((index += 1), payloads[index - 1]);
    then(state);
  };
}

function takeRecords(state) {
  const flush = state.startFlush();
  for (let step = flush.steps?.next().value; step !== undefined;)
    step = flush.steps.next(step.keys && lookUpSealed(() => undefined, step.keys, Infinity)).value;
  for (const record of flush.records) void record;
  flush.flushed();
}

async function log() {
  const files = openFiles(path.join(directory, 'log'));
  const { logSegmentBytes: segmentBytes } = defaultSettings.limits;
  const log = await WriteAheadLog.open(files, { known: undefined, newId: 1, segmentBytes });
  opened.push(log);
  const entries = [{ kind: 'command', payload: new Uint8Array(120 * BATCH) }];
  let from = 0;
  return () => {
    from += 1;
    // What is applied is not kept.
    return log.commit([
      { group: GROUP, hardState: undefined, compactedIndex: from - 1, append: { from: from - 1, entries } },
    ]);
  };
}
