/**
 * Routes a task again after a split. Stateless.
 *
 * Invariants: only a task that certainly never ran is routed again; the calls for one group keep their order.
 */
import type { GroupId, Layout } from '@kvorum/common';
import { groupOfKey } from '@kvorum/common';
import { checkInvariant, splitsOf } from '@kvorum/common/internal';
import { GroupSplitError } from '../routing/addresses.ts';
import type { Call, Task } from '../state/task.ts';
import { hasUnrefusedSend, isOpen, isUnderWay, travelsAlone } from '../state/task.ts';
import { routed } from './admission.ts';
import type { Tasks } from './tasks.ts';
import { mark } from '../marks.ts';

/** Fails the calls that name an address, and divides the others among the groups of their keys. */
export function reroute(tasks: Tasks, task: Task, layout: Layout): void {
  checkInvariant(!hasUnrefusedSend(task), 'a possibly executed command keeps its group');
  const addressed = task.calls.filter(({ address }) => address !== undefined);
  for (const call of addressed) tasks.end(call, new GroupSplitError(layout));
  if (!isUnderWay(task)) return;

  mark('rerouted-after-split');
  const batches: Call[][] = [];
  const latest = new Map<GroupId, Call[]>();
  for (const call of task.calls.filter(isOpen)) {
    call.operation = routed(task.overQuota?.write ?? call.operation, layout);
    call.splits = splitsOf(layout);
    const group = groupOfKey(layout, call.operation.key);
    const batch = latest.get(group);
    if (batch === undefined || travelsAlone(call) || travelsAlone(batch[0] as Call)) {
      const started = [call];
      batches.push(started);
      latest.set(group, started);
    } else batch.push(call);
  }
  tasks.restart(task, batches);
}
