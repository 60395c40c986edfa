/** A group needs only a majority, so it must be as fast as its faster follower. */
import type { ClientCore, Operation } from '@kvorum/client/core';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';

const AT_ONCE = 20;
/** More entries than a leader sends to a follower without an acknowledgement. */
const ROUNDS = 200;
const TIMEOUT_MS = 5000;
const LINK_MS = 80;
const DISK_FACTOR = 50;
/**
 * Some slowdown is expected, because the leader could take the earlier of two fast replies before. Waiting for the slow
 * follower would take fifty times as long.
 */
const SLOWER_MAX = 1.5;

export const slowFollower: Scenario = {
  name: 'slow-follower',
  summary: 'a follower has a slow disk and a slow link; read and write latencies barely change',
  nodes: 3,
  partitions: 1,
  seconds: 1,
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    run.awaitLeadersAtHome();
    const { core } = world.client();
    const beforeMs = timeOfRounds(run, core);
    const leader = run.leaderOf(1);
    const slow = random.pick(world.up.filter((process) => process !== leader));
    nemesis.slowLink(leader, slow, LINK_MS);
    nemesis.slowDisk(slow, DISK_FACTOR);
    const slower = timeOfRounds(run, core) / beforeMs;
    run.expect(slower <= SLOWER_MAX, `beside a slow follower operations take ${slower.toFixed(1)} times as long`);
    run.startLoad();
    world.runFor(run.durationMs);
    run.heal();
    run.finish({ okShareMin: 0.3, okRateMin: 0.9 });
  },
};

/** Times `ROUNDS` rounds of concurrent puts followed by as many gets, in milliseconds. */
function timeOfRounds(run: Run, core: ClientCore): number {
  const { world } = run;
  const keys = Array.from({ length: AT_ONCE }, (_, place) => encodeUtf8(`timed-${place}`));
  const serve = (operations: readonly Operation[]): void => {
    let served = 0;
    for (const operation of operations)
      core.submit(operation, TIMEOUT_MS, (outcome) => (served += outcome instanceof KvorumError ? 0 : 1));
    const areServed = (): boolean => served === AT_ONCE;
    run.require(world.runUntil(areServed, TIMEOUT_MS), 'a caller was not served');
  };
  const startMs = world.nowMs;
  for (let round = 0; round < ROUNDS; round += 1) {
    serve(keys.map((key) => ({ type: 'put', key, value: key })));
    serve(keys.map((key) => ({ type: 'get', key })));
  }
  return world.nowMs - startMs;
}
