/**
 * Faults that outlast `--dead-after`, for a cluster that is otherwise sound: a broken link, and a node that is away and
 * returns. Each does nothing unless the cluster settles first, with three replicas or more.
 */
import type { Layout } from '@kvorum/common';
import { hostsOf, METADATA_GROUP, nodeName } from '@kvorum/common';
import type { Run } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { REPETITION_US } from '../world/network.ts';
import { awaitLayout, COMPLETE_MS_MAX, DEAD_AFTER_MS, isSettled } from './changes.ts';
import { isLearner } from './crashes.ts';

const LOOK_MS = 10;
const VERDICT_MS = DEAD_AFTER_MS + 3000;
const LEARNT_MS_MAX = 15_000;

/** Cuts the link between the metadata group's leader and another member, which must not be evicted. */
export function cutOneLink(run: Run): void {
  const { world, roster, nemesis, random } = run;
  if (!calmDown(run)) return;
  const coordinator = roster.members.find((process) => world.node(process)?.group(METADATA_GROUP)?.serves);
  if (coordinator === undefined) return;
  const victim = random.pick(roster.members.filter((process) => process !== coordinator));
  const id = roster.idOf(victim);
  const isEvicted = (): boolean =>
    (roster.layout.nodes.find((node) => node.id === id) ?? { leaving: 'dead' }).leaving === 'dead';
  nemesis.cut(coordinator, victim);
  run.expect(!world.runUntil(isEvicted, VERDICT_MS, LOOK_MS), `placement: one broken link evicted ${nodeName(id)}`);
  run.count('long link cuts', 1);
}

/**
 * A member is away until self-healing has begun, or has removed it. A new member may be repaired while it receives the
 * replicas.
 */
export function leaveAndReturn(run: Run): void {
  const { world, roster, nemesis, random } = run;
  if (!calmDown(run)) return;
  const before = roster.layout;
  const victim = random.pick(roster.members);
  const id = roster.idOf(victim);
  const isRemoved = ({ nodes }: Layout): boolean => !nodes.some((node) => node.id === id);
  const receives = (process: ProcessId): boolean =>
    roster.layout.groups.some(
      (group) => hostsOf(group).includes(roster.idOf(process)) && world.node(process)?.group(group.id),
    );
  const findNewMember = (): ProcessId | undefined =>
    roster.members.find(
      (process) => !before.nodes.some((node) => node.id === roster.idOf(process)) && receives(process),
    );

  nemesis.lose(victim);
  const hasBegun = world.runUntil(() => !isSettled(roster.layout) || isRemoved(roster.layout), VERDICT_MS, LOOK_MS);
  if (hasBegun && random.chance(0.7)) {
    world.runUntil(() => findNewMember() !== undefined || isRemoved(roster.layout), VERDICT_MS, LOOK_MS);
    const target = findNewMember();
    if (target !== undefined) repair(run, target);
    awaitLayout(run, 'self-healing', isRemoved, COMPLETE_MS_MAX);
    if (target !== undefined) awaitLearnt(run, target);
    run.count('returns after a removal', 1);
  } else world.runFor(random.int(0, 1000));
  world.bringBack(victim);
}

function repair(run: Run, process: ProcessId): void {
  const { world, nemesis, random } = run;
  world.runFor(random.int(0, 300));
  nemesis.repair(process);
  world.runFor(random.int(0, 500));
  world.start(process);
  run.count('repairs during healing', 1);
}

export function awaitLearnt(run: Run, process: ProcessId): void {
  const hasLearnt = (): boolean => run.roster.isOutside(process) || !isLearner(run, process);
  run.require(run.world.runUntil(hasLearnt, LEARNT_MS_MAX, 50), 'no progress of a node that lost its data');
}

/** Ends all faults, and waits for the operator's last requests and the change in progress. */
function calmDown({ world, roster, nemesis }: Run): boolean {
  nemesis.heal();
  world.runFor(REPETITION_US[1] / 1000);
  return (
    world.runUntil(() => isSettled(roster.layout), DEAD_AFTER_MS, LOOK_MS) &&
    roster.layout.groups.every(({ members }) => members.length >= 3) &&
    roster.members.length === roster.layout.nodes.length &&
    roster.members.every((process) => world.node(process)?.healthy)
  );
}
