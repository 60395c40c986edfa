import { encodeCommands, encodeUtf8, NO_EXPIRY, NO_KEY } from '@kvorum/common';
import { keyOfId } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { keepsPagesOwned } from '../../../../src/core/state/attachments/owned-pages.ts';

const ID = '{0123456789abcdef}';
const [record, head, page] = [keyOfId('owner', ID), keyOfId('attachment', ID), keyOfId('attachment', `${ID}1`)];
const own = encodeUtf8('app/list');
const put = (key, value = own) => ({ type: 'put', key, value, expiry: NO_EXPIRY });
const atomic = (checks, ...operations) => ({ type: 'atomic', key: NO_KEY, checks, operations });
const at = (key, version) => [{ type: 'version', key, version }];

it.each([
  ['a page with its record', true, atomic([], put(record), put(page))],
  ['a page whose head exists', true, atomic(at(head, 1), put(page))],
  ['a head whose record exists', true, atomic(at(record, 1), put(head))],
  ['a link', true, put(own, page)],
  ['a lone page', false, put(page)],
  ['a page whose head is absent', false, atomic(at(head, 0), put(page))],
  ['a foreign owner', false, atomic([], put(record, encodeUtf8('other')))],
  ['the removal of a record', false, { type: 'delete', key: record }],
])('keepsPagesOwned allows %s: %s', (_, isAllowed, command) => {
  const commands = encodeCommands([{ sequence: 1, command }]);
  expect(keepsPagesOwned([encodeUtf8('app/')], commands)).toBe(isAllowed);
});
