import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { onTestFinished, vi } from 'vitest';

/**
 * Records the fsyncs of this thread until the test ends. Returns whether a path was in its parent when that was synced.
 */
export function watchSyncs(): (entry: string) => boolean {
  const durable = new Set<string>();
  const { fsyncSync } = fs;
  const spy = vi.spyOn(fs, 'fsyncSync').mockImplementation((descriptor) => {
    const target = fs.readlinkSync(`/proc/self/fd/${descriptor}`);
    if (fs.fstatSync(descriptor).isDirectory())
      for (const name of fs.readdirSync(target)) durable.add(path.join(target, name));
    fsyncSync(descriptor);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  return (entry) => durable.has(fs.realpathSync(entry));
}
