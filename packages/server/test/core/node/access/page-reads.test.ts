/** After a split, the owner of attachments is checked in whichever group has answered for them. */
import type { GroupReply, GroupRequest, Layout } from '@kvorum/common';
import { ANY_PAGE, groupOfKey, keysWith } from '@kvorum/common';
import { keyOfId } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { checkingPageOwners } from '../../../../src/core/node/access/page-reads.ts';

const layout = { routing: 'key', groups: Array(1 + 4), formerCounts: [1, 2] } as unknown as Layout;
const IDS = Array.from({ length: 50 }, (_, at) => `{${String(at).padStart(16, '0')}}`);
const HEAD = IDS.map((id) => keyOfId('attachment', id)).find((key) => groupOfKey(layout, key) === 4) as Uint8Array;
const served = { node: 1, ballot: 1, revision: 1 };

it.each([
  { group: 4, splits: 2, count: 1, isChecked: true },
  { group: 4, splits: 2, count: 0, isChecked: true },
  { group: 2, splits: 1, count: 1, isChecked: true },
  { group: 1, splits: 0, count: 1, isChecked: true },
  { group: 1, splits: 2, count: 0, isChecked: false },
  { group: 3, splits: 2, count: 0, isChecked: false },
])('a scan of group $group after $splits splits that finds $count pages', ({ group, splits, count, isChecked }) => {
  const query = { ...ANY_PAGE, key: HEAD, end: keysWith(HEAD).end };
  const page = { type: 'page', entries: [], count, next: undefined, served } as const;
  const ownerReads: GroupRequest[] = [];
  const replies: GroupReply[] = [];
  const waiter = { reply: (reply: GroupReply) => void replies.push(reply) };
  checkingPageOwners([b('mine/')], { layout }, { type: 'read', group, splits, query }, waiter, (read, next) => {
    ownerReads.push(read);
    next.reply({ type: 'value', found: { value: b('theirs/list'), version: 1 }, served });
  }).reply(page);
  expect(ownerReads).toMatchObject(isChecked ? [{ group, splits }] : []);
  expect(replies).toMatchObject([isChecked ? { code: 'forbidden' } : page]);
});
