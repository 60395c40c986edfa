/** Messages that take many heartbeat rounds to cross a link. */
import type { ClientCore, Operation } from '@kvorum/client/core';
import { encodeUtf8, KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { setHistory } from './set-history.ts';

const BYTES_PER_SECOND = 50_000;
/** A value takes two seconds to cross a link, which is longer than a client's attempt and than any heartbeat round. */
const VALUE_BYTES = 100_000;
const TIMEOUT_MS = 60_000;
/** Heartbeats and framing add less than this. Sending anything twice adds more. */
const OVERHEAD_MAX = 1.2;

export const lowBandwidth: Scenario = {
  name: 'low-bandwidth',
  summary:
    'links carry 400 kbit/s while a follower catches up and values are large; no data is resent, and the leader is stable',
  nodes: 3,
  partitions: 1,
  seconds: 1,
  limits: (random) => (random.chance(0.5) ? { retainedBytesMax: VALUE_BYTES / 2, flushBytes: VALUE_BYTES / 2 } : {}),
  unsuited: ({ name }) => (name === METADATA_PROTOCOL ? undefined : 'it counts the bytes of Sequence Paxos'),
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    // With the history on, a snapshot would hold each value twice.
    setHistory(run, { isEnabled: false });
    run.awaitLeadersAtHome();
    const { core, process: client } = world.client();
    const leader = run.leaderOf(1);
    const [away, other] = random.shuffle(world.up.filter((process) => process !== leader)) as [ProcessId, ProcessId];
    const put = (key: string): Operation => ({ type: 'put', key: encodeUtf8(key), value: new Uint8Array(VALUE_BYTES) });
    const replicaAt = (process: ProcessId) => world.node(process)?.group(1);

    nemesis.kill(away);
    for (const key of ['a', 'b', 'c']) serve(run, core, put(key));
    world.runFor(1000);
    for (const peer of [leader, other]) nemesis.limitBandwidth(away, peer, BYTES_PER_SECOND);
    const decidedIndex = replicaAt(leader)?.log?.decidedIndex;
    expectSentOnce(run, 'catching up', away, 3, () => {
      world.start(away);
      const isCaughtUp = world.runUntil(() => replicaAt(away)?.log?.decidedIndex === decidedIndex, TIMEOUT_MS, 10);
      run.require(isCaughtUp, 'a follower behind a slow link never catches up');
    });

    nemesis.limitBandwidth(leader, other, BYTES_PER_SECOND);
    const ballot = replicaAt(leader)?.term.number;
    expectSentOnce(run, 'a put over slow peer links', other, 1, () => serve(run, core, put('d')));
    for (const node of world.up) nemesis.limitBandwidth(client, node, BYTES_PER_SECOND);
    expectSentOnce(run, 'a put over a slow client link', leader, 1, () => serve(run, core, put('e')));
    expectSentOnce(run, 'a get', client, 1, () => serve(run, core, { type: 'get', key: encodeUtf8('e') }));
    run.expect(replicaAt(leader)?.term.number === ballot, 'a large value caused an election');

    // Delete the large values, which the workload's scans would otherwise fetch.
    for (const key of ['a', 'b', 'c', 'd', 'e']) serve(run, core, { type: 'delete', key: encodeUtf8(key) });
    run.startLoad();
    world.runFor(run.durationMs);
    run.heal();
    run.finish({ okShareMin: 0.2, faultyShareMin: 0.1, okRateMin: 0.9 });
  },
};

function serve(run: Run, core: ClientCore, operation: Operation): void {
  let isServed: boolean | undefined;
  core.submit(operation, TIMEOUT_MS, (outcome) => (isServed = !(outcome instanceof KvorumError)));
  run.world.runUntil(() => isServed !== undefined, TIMEOUT_MS, 10);
  run.require(isServed === true, `a ${operation.type} of a large value failed`);
}

/**
 * Counts the bytes that reach a process during `act`, and in the time that a copy of one value would need afterwards.
 */
function expectSentOnce(run: Run, what: string, receiver: ProcessId, values: number, act: () => void): void {
  let bytes = 0;
  const stop = run.world.network.watch((_from, to, frame) => (bytes += to === receiver ? frame.length : 0));
  act();
  run.world.runFor((1000 * OVERHEAD_MAX * VALUE_BYTES) / BYTES_PER_SECOND);
  stop();
  const times = bytes / (values * VALUE_BYTES);
  run.expect(times <= OVERHEAD_MAX, `${what} took ${times.toFixed(1)} times the bytes of its values`);
}
