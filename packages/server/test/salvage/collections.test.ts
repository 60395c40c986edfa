import { readFileSync } from 'node:fs';
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds, linkOf } from '@kvorum/common/internal';
import { fixturePath } from '@kvorum/test-support/fixture';
import { expect, it } from 'vitest';
import { checkCollections } from '../../src/tools/salvage/collections.ts';

const stored: Record<string, string> = JSON.parse(readFileSync(fixturePath('redis-values-2.json'), 'utf8'));
const idOf = (key: string) => linkOf(mapKeyToBytes(stored[key]));
const attachmentsOf = (key: string) => Object.keys(stored).filter((each) => each.includes(idOf(key)));
const name = Object.keys(stored).find((key) => idOf(key) !== undefined && attachmentsOf(key).length > 3);
const attachments = attachmentsOf(name);
const head = hiddenKinds.attachment + idOf(name);
const page = attachments.find((key) => key.startsWith(head) && key !== head);

async function check(changes: Record<string, string | undefined>, isComplete = false) {
  const values = { ...stored, ...changes };
  const get = (key: Uint8Array) => {
    const value = values[bytesToMapKey(key)];
    return value === undefined ? undefined : mapKeyToBytes(value);
  };
  const { torn, keeps } = await checkCollections(
    Object.keys(values),
    () => ({ get, isComplete }),
    async () => {},
  );
  return {
    torn: torn.map((key) => bytesToMapKey(key)),
    dropped: Object.keys(values).filter((key) => !keeps(mapKeyToBytes(key))),
  };
}

it('keeps whole collections, and a copy of a link', async () => {
  expect(await check({ copy: stored[name] })).toEqual({ torn: [], dropped: [] });
});

it('drops the pages of a deleted collection, with or without their head', async () => {
  expect(await check({ [name]: undefined })).toEqual({ torn: [], dropped: attachments });
  expect(await check({ [name]: undefined, [head]: undefined })).toEqual({ torn: [], dropped: attachments });
});

it('reports a collection as torn if a page has another stamp', async () => {
  expect(await check({ [page]: `??????${stored[page].slice(6)}` })).toEqual({ torn: [name], dropped: attachments });
});

it('reports a link without a head as torn, unless its groups are complete', async () => {
  expect((await check({ [head]: undefined })).torn).toEqual([name]);
  expect((await check({ [head]: undefined }, true)).torn).toEqual([]);
});

it("reports a link as torn if the collection's head names another key, which has no link", async () => {
  expect((await check({ [name]: undefined, renamed: stored[name] })).torn).toEqual(['renamed']);
});
