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
  attachmentIdOf,
  hiddenKinds,
  keyOfId,
  isHidden,
  isOfKind,
  linkOf,
} from '@kvorum/common/internal';
import type { Entry } from './entry.ts';

type Blocks = AsyncIterable<readonly Entry<Buffer>[]>;

const ID_START = hiddenKinds.attachment.length;

/** The pass that writes a key: links, then owner records, heads, and the other attachments. Each needs the one before it to exist. */
function passOf(key: Uint8Array): number {
  if (isOfKind(key, 'attachment')) return key.length > ID_START + ATTACHMENT_ID_BYTES ? 3 : 2;
  return isOfKind(key, 'owner') ? 1 : 0;
}

/** The key that must exist when this attachment is written. A gateway frees it if the link is deleted meanwhile. */
export function anchorOf(key: Uint8Array): Uint8Array | undefined {
  const id = isOfKind(key, 'attachment') ? attachmentIdOf(key) : undefined;
  return id === undefined ? undefined : keyOfId(passOf(key) === 2 ? 'owner' : 'attachment', id);
}

/** Returns the entries of each pass. */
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
  return [0, 1, 2, 3].map(async function* (pass) {
    for await (const block of read()) yield block.filter(({ key }) => passOf(key) === pass).map(relink);
  });
}
