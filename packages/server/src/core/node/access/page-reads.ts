/**
 * Withholds the reply to a read of attachments unless the sender's prefixes cover their owner (state/page-rights.ts).
 * Stateless.
 *
 * Invariant: the owner is read after the attachments, from a state that is at least as new, or from the same cluster
 * snapshot. So a reply holds nothing that was written after a rename beyond the prefixes.
 */
import type { GroupReply, GroupRequest, Layout, Version, Versioned } from '@kvorum/common';
import { groupOfKey, isReadReply } from '@kvorum/common';
import { keyOfId, retentionKeyOf } from '@kvorum/common/internal';
import { refusal } from '../../messages/replies.ts';
import type { Waiter } from '../../messages/waiter.ts';
import { attachmentIdsIn, coversOwner, FOREIGN_PAGES, formerOwnerIn } from '../../state/page-rights.ts';

type Read = Extract<GroupRequest, { type: 'read' | 'local-read' }>;
/** Reads a key. A failure goes to the waiter instead of `done`. */
type Get = (key: Uint8Array, done: (found: Versioned | undefined) => void) => void;

const FOREIGN = refusal(FOREIGN_PAGES.code, FOREIGN_PAGES.message);

/** Returns the waiter to serve the request with. `submit` serves a further read on behalf of the same client. */
export function checkingPageOwners(
  prefixes: readonly Uint8Array[],
  layout: Layout,
  request: Read,
  waiter: Waiter,
  submit: (request: Read, waiter: Waiter) => void,
): Waiter {
  // A scan asks every group, and only one of them has the attachments.
  const isInGroup = (key: Uint8Array): boolean => groupOfKey(layout, key) === request.group;
  const ids = [...attachmentIdsIn(request.query)].filter((id) =>
    [keyOfId('owner', id), retentionKeyOf(id)].every(isInGroup),
  );
  if (ids.length === 0) return waiter;
  const reply = (answer: GroupReply): void => {
    if (!isReadReply(answer)) return waiter.reply(answer);
    let left = ids.length;
    let failure: GroupReply | undefined;
    const settle = (refused?: GroupReply): void => {
      failure ??= refused;
      left -= 1;
      if (left === 0) waiter.reply(failure ?? answer);
    };
    const get: Get = (key, done) =>
      submit(readAfter(request, answer.served.revision, key), {
        reply: (record) => (record.type === 'value' ? done(record.found) : settle(record)),
      });
    for (const id of ids) readOwner(id, get, (owner) => settle(coversOwner(prefixes, owner) ? undefined : FOREIGN));
  };
  return { reply, budget: waiter.budget };
}

function readOwner(id: string, get: Get, done: (owner: Uint8Array | undefined) => void): void {
  get(keyOfId('owner', id), (record) => {
    if (record !== undefined) done(record.value);
    else get(retentionKeyOf(id), (retention) => done(formerOwnerIn(id, retention)));
  });
}

/** A local read with a floor costs no round of messages, and waits for the intent of a rename. */
function readAfter(earlier: Read, floor: Version, key: Uint8Array): Read {
  const query = { type: 'get', key } as const;
  if (earlier.type === 'read' && earlier.snapshot !== undefined) return { ...earlier, query };
  return { type: 'local-read', group: earlier.group, query, floor, ageMsMax: undefined, after: undefined };
}
