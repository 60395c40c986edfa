/** The messages that a recording attributes to each operation, under concurrent load. */
import { protocols } from '@kvorum/server/core';
import { describe, expect, it } from 'vitest';
import { runOfGroup } from '../../src/lab/outages.ts';
import { replay } from '../../src/playground/replay.ts';
import { Timeline } from '../../src/playground/timeline.ts';
import { Recorder, recordRun } from '../../src/report/index.ts';
import { factsOf } from './sample-recordings.ts';

function loaded(protocol, { isRecorded = true, clientsPerConnection = 1, pauseMsMax = 3 } = {}) {
  const run = runOfGroup(3, protocol, 1);
  const { world } = run;
  const recorder = new Recorder(3, protocol);
  if (isRecorded) recordRun(recorder, world, run.nemesis);
  run.form();
  run.startLoad({ clients: 6, clientsPerConnection, keys: 2, sums: 0, pauseMs: [0, pauseMsMax] });
  world.runFor(150);
  run.load.stop();
  world.runUntil(() => run.load.idle, 5000);
  world.runFor(20);
  const facts = factsOf({ simulatedUs: world.schedule.nowUs, calls: run.load.calls });
  return { hash: world.trace.hash, recording: recorder.finish(facts, run.load.origins) };
}

function messagesOf({ traces, messages }, call) {
  return traces[call].messages.map(([index, part]) => ({ ...messages[index], ...messages[index].parts[part] }));
}

const isReplication = ({ kind }) => !['request', 'reply', 'forward'].includes(kind);

describe.each([...protocols.keys()])('%s', (protocol) => {
  it('leads from each request through a round trip to its reply', () => {
    const { recording, hash } = loaded(protocol);
    expect(hash).toBe(loaded(protocol, { isRecorded: false }).hash);
    const served = [...recording.calls.entries()].filter(([, { result }]) => typeof result === 'object');
    expect(served.length).toBeGreaterThan(20);
    for (const [index, call] of served) {
      const own = messagesOf(recording, index);
      const told = JSON.stringify([call, own.map(({ sentUs, from, to, text }) => [sentUs, from, to, text])]);
      const requests = own.filter(({ kind }) => kind === 'request');
      const reply = own.findLast(({ kind }) => kind === 'reply');
      expect(own[0].kind, told).toBe('request');
      expect(own[0].text, told).toContain(call.key);
      expect(reply.arrivedUs, told).toBe(call.returnedAt);
      const replication = own.filter(isReplication);
      for (const { sentUs } of replication) expect(sentUs, told).toBeGreaterThanOrEqual(requests[0].arrivedUs);
      const isLocal = call.kind === 'get' && ['broadcast-local-reads', 'last-writer-wins'].includes(protocol);
      const { doubt } = recording.traces[index];
      // A local read waits for clocks only after its node has started.
      const waitsForClocks =
        call.kind === 'get' && (protocol === 'broadcast' || (isLocal && index < 12 && replication.length > 0));
      if (waitsForClocks) expect(doubt, told).toBe('shared');
      else if (isLocal) expect(replication, told).toEqual([]);
      else if (protocol === 'last-writer-wins') expect(replication.length, told).toBeGreaterThanOrEqual(2);
      else {
        const isAnswered = (question) =>
          replication.some(
            ({ from, sentUs, arrivedUs }) =>
              from === question.to && sentUs >= question.arrivedUs && arrivedUs <= reply.sentUs,
          );
        expect(replication.some(isAnswered), told).toBe(true);
      }
      if (call.kind === 'put' && /^(abd|last-writer)/.test(protocol)) {
        for (const { text } of replication.filter(({ kind }) => kind === 'store'))
          expect(text, told).toContain(`${call.key} = ${call.value},`);
      }
    }
  });
});

it('gives each write of a batch the one entry that carries it', () => {
  const { recording } = loaded('sequence-paxos', { clientsPerConnection: 6, pauseMsMax: 0 });
  const puts = [...recording.calls.keys()].filter((index) => recording.calls[index].kind === 'put');
  const requests = new Set(puts.map((index) => recording.traces[index].messages[0].join()));
  expect(requests.size).toBeLessThan(puts.length);
  for (const index of puts) {
    const ofKind = (wanted) => messagesOf(recording, index).filter(({ kind }) => kind === wanted);
    expect([ofKind('request').length, ofKind('reply').length]).toEqual([1, 1]);
    expect(new Set(ofKind('accept').map(({ to }) => to)).size).toBe(2);
    expect(new Set(ofKind('accepted').map(({ from }) => from)).size).toBe(2);
    // A retransmission carries the entry again, among others.
    const ranges = ofKind('accept').map(({ text }) => text.match(/\d+/g).map(Number));
    const lastStart = Math.max(...ranges.map((range) => range[0]));
    for (const range of ranges) expect(range.at(-1)).toBeGreaterThanOrEqual(lastStart);
    for (const { text } of ofKind('accepted')) expect(Number(/\d+/.exec(text)[0])).toBeGreaterThan(lastStart);
  }
});

function played(actions) {
  const timeline = new Timeline({ protocol: 'sequence-paxos', nodes: 3, partitions: 1, seed: 1, actions });
  timeline.player.runTo(5000);
  return timeline.recording;
}

it('follows forwarded reads of one key, each to its own client', () => {
  const get = { type: 'get', key: 'x', level: 'linearizable' };
  const recording = played([2000, 3000].flatMap((atMs) => [1, 2, 3].map((via) => ({ ...get, via, atMs }))));
  const kinds = [3, 4, 5].map((call) => messagesOf(recording, call).map(({ kind }) => kind));
  expect(kinds.map((own) => own.filter((kind) => kind === 'forward').length).sort()).toEqual([0, 2, 2]);
  for (const own of kinds) {
    expect(own).toEqual(expect.arrayContaining(['read-check', 'read-checked']));
    expect(own.filter((kind) => kind === 'reply')).toHaveLength(1);
  }
});

it('admits that it cannot tell identical operations of one client apart', () => {
  const get = { type: 'get', key: 'x', level: 'linearizable', via: 1 };
  const { traces } = played([2000, 2005, 3000].map((atMs) => ({ ...get, atMs })));
  expect(traces.map(({ doubt }) => doubt)).toEqual(['twins', 'twins', undefined]);
});

it("records a plan's nodes, and each of its faults with its end", () => {
  const { nodeNames, inflicted, faults } = played([
    { atMs: 2000, type: 'pause', node: 1 },
    { atMs: 2100, type: 'resume', node: 1 },
    { atMs: 2200, type: 'delay', node: 1, other: 2, ms: 50 },
    { atMs: 2300, type: 'repair', node: 2, other: 1 },
    { atMs: 2400, type: 'kill', node: 3 },
    { atMs: 2500, type: 'restart', node: 3 },
    { atMs: 2600, type: 'isolate', node: 2 },
    { atMs: 2700, type: 'heal' },
  ]);
  expect(nodeNames).toEqual(['n1', 'n2', 'n3']);
  expect(inflicted).toHaveLength(4);
  expect(faults.map(({ kind, fromUs, toUs }) => `${kind} ${fromUs / 1000}-${toUs / 1000}`)).toEqual([
    'pause 2000-2100',
    'network 2200-2300',
    'crash 2400-2500',
    ...Array(4).fill('cut 2600-2700'),
  ]);
});

it("leaves out what follows a link's plan", () => {
  const actions = [{ atMs: 2000, type: 'kill', node: 3 }];
  const { recording } = replay({ protocol: 'raft', nodes: 3, partitions: 1, seed: 1, actions }, 2000);
  expect(recording.faults.map(({ toUs }) => toUs)).toEqual([undefined]);
  expect(recording.decisions.filter(({ atUs }) => atUs > recording.simulatedUs)).toEqual([]);
});

it('ends a fault that another one replaces', () => {
  const run = runOfGroup(3, 'sequence-paxos', 1);
  const { world, nemesis } = run;
  const recorder = new Recorder(3);
  recordRun(recorder, world, nemesis);
  run.form();
  for (const factor of [5, 9]) {
    nemesis.slowDisk(0, factor);
    world.runFor(500);
  }
  nemesis.heal();
  const [first, second] = recorder.finish(factsOf()).faults;
  // The recorder notices the end at the next turn of a node.
  expect(first.toUs).toBeGreaterThanOrEqual(second.fromUs);
  expect(first.toUs).toBeLessThan(second.fromUs + 50_000);
  expect(second.toUs).toBe(world.schedule.nowUs);
});
