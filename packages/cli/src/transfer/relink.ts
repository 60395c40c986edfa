/**
 * Gives the attachments of an import new ids. The old ones may still be in use under another key, or be in the middle of their removal.
 *
 * State: a digest of the input's hidden entries. The new ids follow from it, so a second run of an import completes the first.
 */
import { createHash } from 'node:crypto';
import type { Layout } from '@kvorum/common';
import { groupOfKey } from '@kvorum/common';
import {
  ATTACHMENT_ID_BYTES,
  attachmentIdBeside,
  hiddenKinds,
  isHidden,
  isOfKind,
  linkOf,
} from '@kvorum/common/internal';
import type { Entry } from './entry.ts';

type Blocks = AsyncIterable<readonly Entry<Buffer>[]>;

const ID_START = hiddenKinds.attachment.length;

/**
 * Returns the entries in two passes. An owner's record exposes its attachments to the gateways, which free them unless the linking key
 * exists, so the second pass has those records.
 */
export async function relinked(read: () => Blocks, layout: Layout): Promise<Blocks[]> {
  const digest = createHash('sha256');
  for await (const block of read())
    for (const { key, value } of block) if (isHidden(key)) digest.update(key).update(value);
  let last = { id: '', newId: '' };
  const withNewId = (bytes: Buffer): Buffer => {
    const id = bytes.toString('latin1', ID_START, ID_START + ATTACHMENT_ID_BYTES);
    if (id !== last.id) {
      // The partition of the old id is usually that of the linking key.
      const [head, random] = [
        Buffer.from(hiddenKinds.attachment + id, 'latin1'),
        digest.copy().update(id).digest('base64url'),
      ];
      last = { id, newId: attachmentIdBeside(head, random, (key) => groupOfKey(layout, key)) };
    }
    return Buffer.from(bytes).fill(last.newId, ID_START, ID_START + id.length, 'latin1');
  };
  const relink = ({ key, value, ...rest }: Entry<Buffer>): Entry<Buffer> =>
    isOfKind(key, 'attachment') || isOfKind(key, 'owner')
      ? { ...rest, key: withNewId(key), value }
      : { ...rest, key, value: linkOf(value) === undefined ? value : withNewId(value) };
  return [false, true].map(async function* (isLast) {
    for await (const block of read()) yield block.filter(({ key }) => isOfKind(key, 'owner') === isLast).map(relink);
  });
}
