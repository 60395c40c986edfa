/**
 * Checks for a stale read at the end of a configuration. A drained leader decides its stop-sign but has not applied the
 * entries before it, and one follower misses the decision. The two are a quorum that still confirms the old ballot,
 * while the other members of the next configuration accept writes.
 */
import type { Command, GroupReply, Query } from '@kvorum/common';
import { decodeUtf8, encodeUtf8 } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import { DirectClient } from '../world/direct-client.ts';
import type { ProcessId } from '../world/network.ts';
import { calmNetwork } from '../world/network.ts';
import { add, awaitSettled, complete, drain, elastic, expectBalanced } from './changes.ts';

const GROUP = 1;
const STALLED_FACTOR = 3000;
const STEP_MS_MAX = 2000;
const HOP_US = 300;
/** Less than a network hop. */
const LOOK_MS = 0.05;
const key = encodeUtf8('sealed');

export const removedLeader: Scenario = {
  ...elastic,
  name: 'removed-leader',
  summary:
    'a removed leader is partitioned with its clients and its old quorum while the new members take writes; it serves no stale read',
  nodes: 3,
  spares: 1,
  partitions: 1,
  seconds: 2,
  turnUsMax: 5,
  run(run) {
    const { world, nemesis, roster } = run;
    run.form();
    run.startLoad();
    complete(run, add(run, [3]));
    expectBalanced(run, 3);
    const leader = run.leaderOf(GROUP);
    // A fixed delay prevents reordering. After reordered entries a follower needs a new prepare, which a stalled leader
    // cannot send.
    world.network.faults = { ...calmNetwork, delayUs: [HOP_US, HOP_US] };
    put(run, leader, 'old');

    run.operator.request(drain(run, [leader]));
    stallBeforeSeal(run, leader);
    const { members = [], move } = roster.layout.groups[GROUP] ?? {};
    const processOf = (id: number): ProcessId => roster.processOf(id) ?? 0;
    const next = (move?.members ?? []).map(processOf);
    // The first member that stays leads the next configuration.
    const [successor = 0, unaware = 0] = next.filter((process) => members.map(processOf).includes(process));
    const ahead = next.filter((process) => process !== unaware);
    run.require(
      world.runUntil(() => isSealed(run, unaware), STEP_MS_MAX, LOOK_MS),
      'no progress of the stop-sign',
    );
    nemesis.cutOneWay(leader, unaware);
    for (const process of ahead) nemesis.cut(unaware, process);
    const leads = (): boolean => world.node(successor)?.group(GROUP)?.serves === true;
    run.require(world.runUntil(leads, STEP_MS_MAX), 'no progress of the next configuration');
    put(run, successor, 'new');

    world.network.healAll();
    const isBehind = (process: ProcessId): boolean => !ahead.includes(process);
    nemesis.keepOnly((a, b) => isBehind(a) === isBehind(b));
    nemesis.cutClients(run.load.processes, (client, process) => isBehind(process) === (client % 2 === 0));
    const replies = send(run, leader, { type: 'get', key });
    world.runFor(5);
    world.disk(leader).slowness = 1;
    world.runFor(run.durationMs / 2);
    const [reply] = replies;
    const value = reply?.type === 'value' && reply.found && decodeUtf8(reply.found.value);
    run.expect(value !== 'old', 'stale read at a removed leader');

    run.heal();
    awaitSettled(run);
    expectBalanced(run, 3);
    run.finish({ okShareMin: 0.3, faultyShareMin: 0.1 });
  },
};

/**
 * Stalls the leader's disk once the leader copies its log to the new member, so that the leader cannot apply the
 * entries before its stop-sign.
 */
function stallBeforeSeal(run: Run, leader: ProcessId): void {
  const { world } = run;
  const newcomer = world.processes.find((process) => world.node(process)?.group(GROUP) === undefined) ?? 0;
  const isCopying = (): boolean => (world.node(newcomer)?.group(GROUP)?.log?.logLength ?? 0) > 0;
  run.require(world.runUntil(isCopying, STEP_MS_MAX), 'no progress of the move');
  run.nemesis.slowDisk(leader, STALLED_FACTOR);
  send(run, leader, { type: 'put', key: encodeUtf8('unapplied'), value: key });
}

function isSealed({ world }: Run, process: ProcessId): boolean {
  const log = world.node(process)?.group(GROUP)?.log;
  if (log === undefined || log.logLength <= Math.max(log.compactedIndex, log.configuration?.startIndex ?? 0))
    return false;
  return log.entries(log.logLength - 1, log.logLength)[0]?.kind === 'stop-sign';
}

/** Returns the list that receives the reply. */
function send({ world }: Run, process: ProcessId, operation: Command | Query): readonly GroupReply[] {
  const replies: GroupReply[] = [];
  new DirectClient(world, process, GROUP).ask(operation, (reply) => replies.push(reply));
  return replies;
}

function put(run: Run, process: ProcessId, value: string): void {
  const replies = send(run, process, { type: 'put', key, value: encodeUtf8(value) });
  run.world.runUntil(() => replies.length > 0, STEP_MS_MAX);
  run.require(replies[0]?.type === 'results', `no progress with the put of "${value}"`);
}
