/** The prefixes that a command carries, and their check against the owner of attachments. */
import { bytesToMapKey, encodeCommands, encodeUtf8 } from '@kvorum/common';
import { encodeAll, encodeRetention, keyOfId, retentionKeyOf } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { decodePeerFrame, writePeerMessage } from '../../../../src/core/messages/peer-codec.ts';
import { decodeBatch, encodeBatch } from '../../../../src/core/state/batch.ts';
import { mayUsePages } from '../../../../src/core/state/attachments/page-rights.ts';

const ID = '{0123456789abcdef}';
const prefixes = [encodeUtf8('app/'), encodeUtf8('shop/')];
const command = { type: 'delete', key: keyOfId('attachment', `${ID}1`) } as const;
const owned = (name: string) => [keyOfId('owner', ID), encodeUtf8(name)];
const retained = (name: string) => [
  retentionKeyOf(ID),
  encodeRetention({ timeMs: 1, bytes: 1, owner: encodeUtf8(name) }),
];

it.each([
  ['an owner under a prefix', true, [owned('shop/list')]],
  ['another owner', false, [owned('other/list')]],
  ['a deleted owner under a prefix', true, [retained('app/list')]],
  ['another deleted owner', false, [retained('other/list')]],
  ['no owner yet', true, []],
])('lets a token use pages with %s: %s', (_, isAllowed, records) => {
  const stored = new Map(records.map(([key, value]) => [bytesToMapKey(key), { version: 1, value }]));
  expect(mayUsePages(prefixes, { get: (key) => stored.get(bytesToMapKey(key)) }, command)).toBe(isAllowed);
});

it('keeps the prefixes in a forwarded command and in the log', () => {
  const sender = { principal: 7, author: 'app', prefixes };
  const commands = encodeCommands([{ sequence: 1, command }]);
  const request = { type: 'execute', group: 1, session: 2, floor: 1, after: 0, commands, ...sender } as const;
  const frame = encodeAll((writer) =>
    writePeerMessage(writer, { type: 'forward', id: 1, hops: 1, incarnation: 1, request }),
  );
  expect(decodePeerFrame(frame)).toMatchObject([{ request: { session: 2, ...sender } }]);
  const entry = encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [request] });
  expect(decodeBatch(entry).commands).toMatchObject([{ session: 2, floor: 1, ...sender }]);
});
