/**
 * Checks the histories of protocols that do not promise linearizability against the weaker levels that they do promise.
 */
import type { Layout } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, groupOfKey } from '@kvorum/common';
import type { Traits } from '@kvorum/server/core';
import type { Call, Final } from '../checkers/index.ts';
import { checkHistory, convergenceComplaints, sequentialComplaints } from '../checkers/index.ts';
import type { Workload } from '../workload/workload.ts';
import { DirectClient } from '../world/direct-client.ts';
import { processName } from '../world/process-name.ts';
import type { World } from '../world/world.ts';

/** A member answers a read of its local value within this time. */
const LOOK_MS = 100;

/** Runs until the members converge, for at most `withinMs`, and returns the violations that remain. */
export function divergence(world: World, calls: readonly Call[], withinMs: number, pauseMs: number): string[] {
  const endMs = world.nowMs + withinMs;
  const keys = new Set(calls.map(({ key }) => key));
  for (;;) {
    const complaints = convergenceComplaints(calls, finalsOf(world, keys));
    if (complaints.length === 0 || world.nowMs >= endMs) return complaints;
    world.runFor(pauseMs);
  }
}

/**
 * Checks each group's calls for sequential consistency. Groups are checked separately, because sequential consistency
 * does not compose (Herlihy and Wing, "Linearizability", 1990, section 3.3).
 */
export function disorder(world: World, load: Workload): string[] {
  const processOf = (call: Call): string => `client ${call.client} at node ${load.servedBy.get(call) ?? 0}`;
  const layout = layoutOf(world);
  const groupOf = ({ key }: Call): number => (layout === undefined ? 0 : groupOfKey(layout, encodeUtf8(key)));
  const groups = [...new Set(load.calls.map(groupOf))];
  return groups.flatMap((group) =>
    sequentialComplaints(
      load.calls.filter((call) => groupOf(call) === group),
      processOf,
    ),
  );
}

function layoutOf(world: World): Layout | undefined {
  return world.up.map((process) => world.node(process)?.layout).find((layout) => layout !== undefined);
}

/**
 * Names the levels that the protocol promises if the history satisfies them, and otherwise the violation, such as
 * `not sequential`.
 */
export function levelOf({ levels }: Traits, world: World, load: Workload, withinMs: number): string {
  if (levels.includes('linearizable')) {
    const { verdict } = checkHistory(load.calls);
    return verdict === 'linearizable' ? verdict : 'not linearizable';
  }
  if (levels.includes('sequential') && disorder(world, load).length > 0) return 'not sequential';
  const isDivergent = divergence(world, load.calls, withinMs, withinMs / 10).length > 0;
  return isDivergent ? 'not convergent' : levels.join(', ');
}

/** Reads each key at every running member of its group. */
function finalsOf(world: World, keys: ReadonlySet<string>): Final[] {
  const layout = layoutOf(world);
  return [...keys].map((keyText) => {
    const key = encodeUtf8(keyText);
    const group = layout === undefined ? 0 : groupOfKey(layout, key);
    const members: Final['members'][number][] = [];
    const asked = world.up.filter((process) => world.node(process)?.group(group) !== undefined);
    for (const process of asked) {
      new DirectClient(world, process, group).ask({ type: 'get', key }, (reply) => {
        const found = reply.type === 'value' ? reply.found : undefined;
        const value = found && decodeUtf8(found.value);
        members.push({ name: processName(process), version: found?.version ?? 0, value });
      });
    }
    world.runUntil(() => members.length === asked.length, LOOK_MS);
    const placed = layout?.groups.find(({ id }) => id === group)?.members ?? [];
    return { key: keyText, members, isMemberLost: asked.length < placed.length };
  });
}
