import type { Command } from '@kvorum/common';
import { encodeRestoreMarker, groupOfHash, keyHash, keysWith, NO_EXPIRY, NO_KEY } from '@kvorum/common';
import {
  encodeRetention,
  keyOfId,
  READ_HISTORY_POLICY,
  retentionKeyOf,
  SAVED_HIDDEN_KEYS,
} from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { fence, GROUP, Rig, VERSION_4 } from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';
import { abort, intentOf, prepare } from '../../features/transactions/commands.ts';

const PURGE: Command = { type: 'purge', key: b('a'), end: b('b') };
const pageKey = (owner: string, page: number | '' = '') => keyOfId('attachment', idOf(owner) + page);
const idOf = (owner: string) => `{${owner.padEnd(16, '0')}}`;

function newRig(group = GROUP) {
  const rig = new Rig(group);
  rig.header = { ...VERSION_4, clusterVersion: 6 };
  const retain = (owner: string, pages: number, pageBytes = 1) => {
    for (let page = 0; page < pages; page += 1)
      rig.run({ type: 'put', key: pageKey(owner, page), value: new Uint8Array(pageBytes) });
    const value = encodeRetention({ timeMs: 1, bytes: pages * pageBytes, owner: b(owner) });
    rig.run({ type: 'put', key: retentionKeyOf(idOf(owner)), value });
  };
  const own = (owner: string) => {
    rig.run({ type: 'put', key: pageKey(owner), value: b('head') });
    rig.run({ type: 'put', key: keyOfId('owner', idOf(owner)), value: b(owner) });
  };
  const count = (key: Uint8Array, end = keysWith(key).end): number => {
    const page = rig.state.query({ type: 'scan', key, end, reverse: false, detail: 'count', keysMax: 100 });
    if (page.type !== 'page') throw new Error('a scan answers with a page');
    return page.count + (page.next === undefined ? 0 : count(page.next, end));
  };
  const isSweeping = () => rig.state.coordination?.purges.isSweeping;
  return { rig, retain, own, count, isSweeping, pagesOf: (owner: string) => count(pageKey(owner)) };
}

it('a scan of saved hidden keys skips retained pages, from any start, until their head is written again', () => {
  const { rig, retain, count } = newRig();
  retain('a', 3);
  const counts = () => [SAVED_HIDDEN_KEYS.start, pageKey('a', 1)].map((start) => count(start, SAVED_HIDDEN_KEYS.end));
  expect(counts()).toEqual([0, 0]);
  rig.run({ type: 'put', key: pageKey('a'), value: b('head') });
  expect(counts()).toEqual([4, 2]);
});

it('a purge frees the pages retained earlier in its range, across restarts, and keeps pages in use', () => {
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

it('a fence hides retained pages at once, and their sweep disturbs no restore of the same pages', () => {
  const { rig, retain, pagesOf } = newRig();
  const stored = () => rig.flush().storage.dump(GROUP);
  retain('a', 4, 600_000);
  expect([rig.run(fence(0, false)), pagesOf('a')]).toMatchObject([{ type: 'fenced' }, 0]);
  const sweep = stored().find(({ key }) => key[0] === SIDE_RECORD && key[1] === sideKinds.discards);
  // Later releases must read these bytes.
  expect(Buffer.from(sweep?.value ?? []).toString('hex')).toMatchInlineSnapshot(
    `"42183bd20181808080100aff006b766f72756d3a6100"`,
  );
  const marker = { digest: '0'.repeat(64), clusterId: 'c', madeMs: 1, keys: 3, restored: 0, resumable: true };
  const marked = rig
    .reopen()
    .run({ type: 'cas-version', key: NO_KEY, expectedVersion: 0, next: encodeRestoreMarker(marker) });
  if (marked.type !== 'written') throw new Error('the marker was refused');
  const restore = (page: number | '') =>
    rig.run({ type: 'cas-version', key: pageKey('a', page), expectedVersion: marked.version, next: b('restored') })
      .type;
  expect([restore(2), restore(''), pagesOf('a')]).toEqual(['written', 'written', 2]);
  rig.tick(25);
  expect(restore(1)).toBe('written');
  rig.reopen().tick(25);
  expect([pagesOf('a'), rig.state.coordination?.discards.tickInMs(0)]).toEqual([3, Infinity]);
  expect(stored().filter(({ value }) => (value?.length ?? 0) >= 600_000)).toHaveLength(0);
});

it('a forced fence discards retained pages beside a key, and a purge waits for their removal', () => {
  const { rig, retain, pagesOf, isSweeping } = newRig();
  retain('a', 2);
  rig.run(put('key', ''));
  expect([rig.run(fence(0, true)), pagesOf('a')]).toMatchObject([{ type: 'fenced' }, 0]);
  rig.run(PURGE);
  rig.tick(25);
  expect(isSweeping()).toBe(true);
  rig.tick(25);
  expect(isSweeping()).toBe(false);
});

it('a forced fence spares a reverted collection', () => {
  const { rig, retain, own, pagesOf } = newRig();
  retain('a', 2);
  own('a');
  rig.run(fence(0, true));
  rig.tick(25);
  expect(pagesOf('a')).toBe(3);
});

it('a purge frees deleted collections that no gateway had found, and spares a linked one', () => {
  const { rig, retain, own, pagesOf } = newRig();
  for (const owner of ['a', 'a-linked', 'b']) own(owner);
  rig.run({ type: 'put', key: b('a-linked'), value: pageKey('a-linked') });
  rig.run({ type: 'put', key: pageKey('a-late', 1), value: b('page') });
  rig.run(PURGE);
  retain('a-late', 1);
  rig.tick(25);
  expect(['a', 'a-late', 'a-linked', 'b'].map(pagesOf)).toEqual([0, 0, 1, 1]);
});

it.each(['tag', 'key'] as const)('a purge spares a collection whose owner is in another group by %s', (routing) => {
  const { rig, own, pagesOf } = newRig();
  rig.header = { ...VERSION_4, clusterVersion: 6, shares: 2, ignoresTags: routing === 'key' };
  const owners = Array.from({ length: 10 }, (_, at) => `a{${at}}`);
  for (const owner of owners) own(owner);
  rig.run(PURGE);
  rig.tick(25);
  const elsewhere = owners.filter((owner) => groupOfHash(keyHash({ routing }, b(owner)), 2) !== GROUP);
  expect(owners.filter((owner) => pagesOf(owner) > 0)).toEqual(elsewhere);
});

it('a purge frees nothing under a new leader that has not learned of the finalize, and so omits the routing', () => {
  const { rig, own, pagesOf } = newRig();
  const finalized = { ...VERSION_4, clusterVersion: 6, shares: 2, ignoresTags: true };
  rig.header = finalized;
  const owners = Array.from({ length: 10 }, (_, at) => `a{${at}}`);
  for (const owner of owners) own(owner);
  rig.run(PURGE);
  rig.header = { ...VERSION_4, clusterVersion: 5, shares: 2 };
  rig.tick(25);
  rig.header = finalized;
  rig.tick(25);
  const elsewhere = owners.filter((owner) => groupOfHash(keyHash({ routing: 'key' }, b(owner)), 2) !== GROUP);
  expect(owners.filter((owner) => pagesOf(owner) > 0)).toEqual(elsewhere);
});

it('an exclusion raises the revision by which gateways notice changes of hidden keys', () => {
  const { rig } = newRig();
  expect(rig.state.coordination?.keysRevision(1, 'hidden')).toBe(1);
  rig.run({ ...READ_HISTORY_POLICY, isDetailed: true, excluded: [b('a')] });
  expect(rig.state.coordination?.keysRevision(2, 'hidden')).toBe(2);
});

it('a fence that is refused because the group has a key frees no retained page', () => {
  const { rig, retain, pagesOf } = newRig();
  retain('a', 2);
  rig.run(put('key', ''));
  expect([rig.run(fence(0, false)), pagesOf('a')]).toMatchObject([{ code: 'forbidden' }, 2]);
});

it('a purge routes owners by the counts of a group that a recovery has restarted after splits', () => {
  const { rig, own, pagesOf } = newRig(2);
  rig.header = { ...VERSION_4, clusterVersion: 8, shares: 4 };
  const owners = Array.from({ length: 10 }, (_, at) => `a${at}`);
  for (const owner of owners) own(owner);
  rig.run(PURGE);
  rig.apply([{ type: 'counts', counts: [2, 4] }]);
  rig.reopen().tick(25);
  const elsewhere = owners.filter((owner) => groupOfHash(keyHash({ routing: 'tag' }, b(owner)), 4, [2]) !== 2);
  expect(owners.filter((owner) => pagesOf(owner) > 0)).toEqual(elsewhere);
});
