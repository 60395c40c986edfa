/** Enough data to make the copy of a replica last. */
import type { Client } from '@kvorum/client';
import { expect } from 'vitest';

const BULK_VALUE_BYTES = 64 * 1024;
const BULK_PUTS_IN_FLIGHT = 16;
/** Written twice, this outgrows the 48 MiB of log that a node retains, so a newcomer needs a snapshot of each group. */
export const SNAPSHOT_BULK_MIB = 33;

/**
 * Writes this much data twice, so that the logs grow faster than the state. Returns a check that a client reads all of
 * it back.
 */
export async function writeBulk(writer: Client, mib: number): Promise<(reader: Client) => Promise<void>> {
  const keys = Array.from({ length: (mib * 2 ** 20) / BULK_VALUE_BYTES }, (_, index) => `bulk-${index}`);
  const valueOf = (key: string) => key.padEnd(BULK_VALUE_BYTES, '.');
  const writeAll = async () => {
    const versions: number[] = [];
    while (versions.length < keys.length) {
      const batch = keys.slice(versions.length, versions.length + BULK_PUTS_IN_FLIGHT);
      const results = await Promise.all(batch.map((key) => writer.put(key, valueOf(key))));
      versions.push(...results.map(({ version }) => version));
    }
    return versions;
  };
  await writeAll();
  const versions = await writeAll();
  return async (reader) => {
    const found = await reader.getMany(keys);
    expect(keys.filter((key, index) => found[index]?.text !== valueOf(key))).toEqual([]);
    expect(found.map((entry) => entry?.version)).toEqual(versions);
  };
}
