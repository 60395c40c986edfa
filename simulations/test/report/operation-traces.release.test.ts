/** The messages that a recording attributes to each operation, under concurrent load. */
import { protocols } from '@kvorum/server/core';
import { describe, expect, it } from 'vitest';
import { runOfGroup } from '../../src/lab/outages.ts';
import { Timeline } from '../../src/playground/timeline.ts';
import { Recorder, recordRun } from '../../src/report/index.ts';
import { factsOf } from './sample-recordings.ts';

function loaded(protocol, { isRecorded = true, clientsPerConnection = 1 } = {}) {
  const run = runOfGroup(3, protocol, 1);
  const { world } = run;
  const recorder = new Recorder(3, protocol);
  if (isRecorded) recordRun(recorder, world, run.nemesis);
  run.form();
  run.startLoad({ clients: 6, clientsPerConnection, keys: 2, sums: 0, pauseMs: [0, 3] });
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
      if (isLocal) expect(replication, told).toEqual([]);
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
  const { recording } = loaded('sequence-paxos', { clientsPerConnection: 6 });
  const puts = [...recording.calls.keys()].filter((index) => recording.calls[index].kind === 'put');
  expect(puts.some((index) => messagesOf(recording, index)[0].text.includes('more'))).toBe(true);
  for (const index of puts) {
    const kinds = messagesOf(recording, index).map(({ kind }) => kind);
    expect(
      kinds
        .filter((kind) => kind !== 'decide')
        .sort()
        .join(),
    ).toBe('accept,accept,accepted,accepted,reply,request');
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

it('ends a fault that another one replaces', () => {
  const { world, nemesis } = runOfGroup(3, 'sequence-paxos', 1);
  const recorder = new Recorder(3);
  recordRun(recorder, world, nemesis);
  for (const factor of [5, 9]) {
    nemesis.slowDisk(0, factor);
    world.runFor(10);
  }
  nemesis.slowDisk(1, 2);
  nemesis.heal();
  const [first, second] = recorder.finish(factsOf()).faults;
  expect([first.toUs, second.toUs]).toEqual([10_000, 20_000]);
});
