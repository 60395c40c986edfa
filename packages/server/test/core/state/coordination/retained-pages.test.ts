import type { Command } from '@kvorum/common';
import { keysWith, NO_EXPIRY } from '@kvorum/common';
import { encodeRetention, keyOfId, retentionKeyOf, SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { fence, GROUP, Rig, VERSION_4 } from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';
import { abort, intentOf, prepare } from '../../transactions/commands.ts';

const PURGE: Command = { type: 'purge', key: b('a'), end: b('b') };
const pageKey = (owner: string, page: number | '' = '') => keyOfId('attachment', idOf(owner) + page);
const idOf = (owner: string) => `{${owner.padEnd(16, '0')}}`;

function newRig() {
  const rig = new Rig();
  rig.header = { ...VERSION_4, clusterVersion: 6 };
  const retain = (owner: string, pages: number, pageBytes = 1) => {
    for (let page = 0; page < pages; page += 1)
      rig.run({ type: 'put', key: pageKey(owner, page), value: new Uint8Array(pageBytes) });
    const value = encodeRetention({ timeMs: 1, bytes: pages * pageBytes, owner: b(owner) });
    rig.run({ type: 'put', key: retentionKeyOf(idOf(owner)), value });
  };
  const count = (key: Uint8Array, end = keysWith(key).end): number => {
    const page = rig.state.query({ type: 'scan', key, end, reverse: false, detail: 'count', keysMax: 100 });
    if (page.type !== 'page') throw new Error('a scan answers with a page');
    return page.count + (page.next === undefined ? 0 : count(page.next, end));
  };
  const isSweeping = () => rig.state.coordination?.purges.isSweeping;
  return { rig, retain, count, isSweeping, pagesOf: (owner: string) => count(pageKey(owner)) };
}

it('counts no retained page among the saved keys, from any start, until the head is back', () => {
  const { rig, retain, count } = newRig();
  retain('a', 3);
  const counts = () => [SAVED_HIDDEN_KEYS.start, pageKey('a', 1)].map((start) => count(start, SAVED_HIDDEN_KEYS.end));
  expect(counts()).toEqual([0, 0]);
  rig.run({ type: 'put', key: pageKey('a'), value: b('head') });
  expect(counts()).toEqual([4, 2]);
});

it('a purge frees the earlier retentions of its range across restarts, and spares pages in use', () => {
  const { rig, retain, pagesOf, isSweeping } = newRig();
  retain('a', 3, 600_000);
  retain('a-reverted', 2);
  rig.run({ type: 'put', key: pageKey('a-reverted'), value: b('head') });
  retain('b', 2);
  rig.run(PURGE);
  retain('a-later', 2);
  rig.reopen().tick(25);
  expect([isSweeping(), pagesOf('a')]).toEqual([true, 1]);
  const records = rig.flush().storage.dump(GROUP);
  const sweep = records.find(({ key }) => key[0] === SIDE_RECORD && key[1] === sideKinds.purges);
  // Later releases must read these bytes.
  expect(Buffer.from(sweep?.value ?? []).toString('hex')).toMatchInlineSnapshot(
    `"371c1bee01010c0001610162000019001dff006b766f72756d3a74727b613030303030303030303030303030307d"`,
  );
  rig.reopen().tick(25);
  expect([isSweeping(), ...['a', 'a-reverted', 'a-later', 'b'].map(pagesOf)]).toEqual([false, 0, 3, 2, 2]);
});

it('a purge waits for an intent that has locked the retained head', () => {
  const { rig, retain, pagesOf, isSweeping } = newRig();
  retain('a', 2);
  rig.run(PURGE);
  const intent = intentOf(rig.run(prepare([{ type: 'put', key: pageKey('a', 0), value: b(''), expiry: NO_EXPIRY }])));
  rig.tick(25);
  expect([isSweeping(), pagesOf('a')]).toEqual([true, 2]);
  rig.run(abort(intent));
  rig.tick(25);
  expect([isSweeping(), pagesOf('a')]).toEqual([false, 0]);
});

it('a fence frees the retained pages of an otherwise empty group in steps', () => {
  const { rig, retain, pagesOf } = newRig();
  retain('a', 3, 600_000);
  expect(rig.run(fence(0, false))).toMatchObject({ code: 'busy' });
  expect([rig.run(fence(0, false)), pagesOf('a')]).toMatchObject([{ type: 'fenced' }, 0]);
});

it('a fence that a key forbids frees nothing', () => {
  const { rig, retain, pagesOf } = newRig();
  retain('a', 2);
  rig.run(put('key', ''));
  expect([rig.run(fence(0, false)), pagesOf('a')]).toMatchObject([{ code: 'forbidden' }, 2]);
});
