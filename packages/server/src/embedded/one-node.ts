/** Refuses the directory of a node that has peers, before anything is written to it. */
import { KvorumError } from '@kvorum/common';
import { openRecords } from '../adapters/storage/databases.ts';
import { hasNodeRecords } from '../adapters/storage/format-file.ts';
import { optionsForPeople } from '../adapters/storage/inspection.ts';
import { CorruptRecord, readIdentity, readStoredLayout, UnknownFormat } from '../core/index.ts';
import type { NodeRecords } from '../core/storage/storage-ports.ts';

export async function checkIsOneNode(directory: string): Promise<void> {
  if (!hasNodeRecords(directory) || (await mayBeAlone(directory))) return;
  throw new KvorumError(
    'bad-request',
    `${directory} cannot be opened: it holds one node of a larger cluster; start the nodes with "kvorum server" or ` +
      '"kvorum local", and open the kvorum:// URL of the cluster',
  );
}

async function mayBeAlone(directory: string): Promise<boolean> {
  try {
    const own = await openRecords(directory, optionsForPeople(true));
    try {
      return isAlone(own.records);
    } finally {
      await own.close();
    }
  } catch (error) {
    // The server's start finds these too, and knows the remedies.
    if (error instanceof CorruptRecord || error instanceof UnknownFormat) return true;
    throw error;
  }
}

function isAlone(records: NodeRecords): boolean {
  // Without a layout, only a bootstrap node whose first start was interrupted has the number 1.
  const self = readIdentity(records)?.node ?? 1;
  return readStoredLayout(records)?.nodes.every(({ id }) => id === self) ?? self === 1;
}
