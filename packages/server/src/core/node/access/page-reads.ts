/**
 * Withholds the reply to a read of attachments unless the sender's prefixes cover their owner (page-rights.ts).
 * Stateless.
 *
 * Invariant: the owner is read after the attachments, from a state that is at least as new, or from the same cluster
 * snapshot. So a reply holds nothing that was written after a rename beyond the prefixes.
 */
import type { GroupId, GroupReply, GroupRequest, Layout, Version, Versioned } from '@kvorum/common';
import { groupOfKey, isReadReply } from '@kvorum/common';
import { lineageOf } from '@kvorum/common/internal';
import { refusalOf } from '../../messages/replies.ts';
import type { Waiter } from '../../messages/waiter.ts';
import type { Attachments } from '../../state/attachments/attachments.ts';
import { attachmentsIn, coversOwner, FOREIGN_PAGES } from '../../state/attachments/page-rights.ts';

type Read = Extract<GroupRequest, { type: 'read' | 'local-read' }>;
/** Reads a key. A failure goes to the waiter instead of `done`. */
type Get = (key: Uint8Array, done: (found: Versioned | undefined) => void) => void;

const FOREIGN = refusalOf(FOREIGN_PAGES);

/** Returns the waiter to serve the request with. `submit` serves a further read on behalf of the same client. */
export function checkingPageOwners(
  prefixes: readonly Uint8Array[],
  host: { readonly layout: Layout },
  request: Read,
  waiter: Waiter,
  submit: (request: Read, waiter: Waiter) => void,
): Waiter {
  const named = attachmentsIn(request.query);
  if (named.length === 0) return waiter;
  const reply = (answer: GroupReply): void => {
    if (!isReadReply(answer)) return waiter.reply(answer);
    const isInGroup = (key: Uint8Array): boolean => hasAnsweredFor(key, host.layout, request.group, answer);
    const answered = named.filter((pages) => [pages.ownerRecord, pages.retentionRecord].every(isInGroup));
    if (answered.length === 0) return waiter.reply(answer);
    let left = answered.length;
    let failure: GroupReply | undefined;
    const settle = (refused?: GroupReply): void => {
      failure ??= refused;
      left -= 1;
      if (left === 0) waiter.reply(failure ?? answer);
    };
    const { revision } = (answer.following?.at(-1) ?? answer).served;
    const get: Get = (key, done) =>
      submit(readAfter(request, revision, key), {
        reply: (record) => (record.type === 'value' ? done(record.found) : settle(record)),
      });
    for (const pages of answered)
      readOwner(pages, get, (owner) => settle(coversOwner(prefixes, owner) ? undefined : FOREIGN));
  };
  return { reply, budget: waiter.budget };
}

/**
 * Whether the answer of the group covers the key's hash. A scan asks every group, and only one of them has the
 * attachments. A read that was routed or pinned before a split finds them in an ancestor of their present group.
 */
function hasAnsweredFor(key: Uint8Array, layout: Layout, group: GroupId, answer: GroupReply): boolean {
  const present = groupOfKey(layout, key);
  if (group === present) return true;
  const isEmpty = answer.type === 'page' && answer.count === 0 && answer.next === undefined;
  return !isEmpty && lineageOf(layout, present).includes(group);
}

function readOwner(pages: Attachments, get: Get, done: (owner: Uint8Array | undefined) => void): void {
  get(pages.ownerRecord, (record) => {
    if (record !== undefined) done(record.value);
    else get(pages.retentionRecord, (retention) => done(pages.formerOwnerIn(retention)));
  });
}

/** A local read with a floor costs no round of messages, and waits for the intent of a rename. */
function readAfter(earlier: Read, floor: Version, key: Uint8Array): Read {
  const query = { type: 'get', key } as const;
  if (earlier.type === 'read' && earlier.snapshot !== undefined) return { ...earlier, query };
  const { group, splits } = earlier;
  return { type: 'local-read', group, splits, query, floor, ageMsMax: undefined, after: undefined };
}
