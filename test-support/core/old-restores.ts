/** Restores that serve other clients, as those do that began before cluster version 9. */
import { onTestFinished, vi } from 'vitest';
import { RestoreTable } from '../../packages/server/src/core/state/key-value/restore-table.ts';

/** Makes every restore of this test, in the nodes of this process, begin as under cluster version 8. */
export function beginRestoresAtVersion8(): void {
  const { beginLogEntry } = RestoreTable.prototype;
  const spy = vi.spyOn(RestoreTable.prototype, 'beginLogEntry').mockImplementation(function (
    this: RestoreTable,
    header,
  ) {
    beginLogEntry.call(this, header && { ...header, clusterVersion: 8 });
  });
  onTestFinished(() => spy.mockRestore());
}
