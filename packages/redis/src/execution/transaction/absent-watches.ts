/**
 * A key that was absent at its WATCH has version 0 again once it has been created and deleted, so its version cannot
 * fail the EXEC. That matters if the client has seen the key in between. Such a watch is therefore broken as soon as a
 * command of that client finds or writes the key. Stateless.
 */
import type { Step } from '../../commands/request.ts';
import { isRequest } from '../../commands/request.ts';
import type { Reads } from '../../data/draft-host.ts';
import type { Done } from '../run-batch.ts';

/** A version that no key has. */
const BROKEN = -1;

/** Call it once the steps have taken effect with these reads. */
export function breakWatchesOfAbsent(steps: readonly Step[], reads: Reads, { used, changes }: Done): void {
  const watches = new Set<Map<string, number>>();
  for (const step of steps) if (isRequest(step) && step.watching !== undefined) watches.add(step.watching);
  if (watches.size === 0) return;
  const written = changes.flatMap(({ type, key }) => (type === 'delete' ? [] : key));
  const existing = used.filter((key) => reads.get(key) !== undefined).concat(written);
  for (const watching of watches) for (const key of existing) if (watching.get(key) === 0) watching.set(key, BROKEN);
}
