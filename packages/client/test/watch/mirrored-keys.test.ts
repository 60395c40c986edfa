import { encodeUtf8 } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { MirroredKeys } from '../../src/coordination/watch/mirrored-keys.ts';
import type { WatchEvent } from '../../src/index.ts';

const SYNCED = { type: 'synced', cursor: '' } as const;

function put(keyText: string, version: number, hasMore = false): WatchEvent {
  const text = `v${version}`;
  const place = { version, revision: version, group: 1, cursor: '', hasMore, isState: false };
  return { type: 'put', key: encodeUtf8(keyText), keyText, value: encodeUtf8(text), text, ...place };
}

function mirrorOf(...events: WatchEvent[]) {
  const keys = new MirroredKeys();
  const apply = (...more: WatchEvent[]): string[] =>
    more
      .flatMap((event) => keys.apply(event))
      .map((each) => `${each.type} ${each.keyText} ${each.previous?.text} ${each.entry?.text}`);
  apply(...events, SYNCED);
  return { keys, apply, shown: () => [...keys.entries.values()].map(({ keyText, text }) => `${keyText}=${text}`) };
}

describe('the keys of a mirror', () => {
  it('change only at the end of a transaction', () => {
    const { apply, shown } = mirrorOf(put('a', 1));
    expect([apply(put('a', 2, true)), shown()]).toEqual([[], ['a=v1']]);
    expect(apply(put('b', 2))).toEqual(['put a v1 v2', 'put b undefined v2']);
  });

  it('stay as they were during a reload, which is reported as its differences', () => {
    const { keys, apply, shown } = mirrorOf(put('same', 1), put('changed', 2), put('gone', 3));
    const reset = { type: 'reset', reason: 'compacted', group: 1, cursor: '' } as const;
    expect(apply(reset, put('transient', 4), reset, put('same', 1), put('changed', 5))).toEqual([]);
    expect([keys.isCurrent, shown()]).toEqual([false, ['same=v1', 'changed=v2', 'gone=v3']]);
    expect(apply(SYNCED)).toEqual(['delete gone v3 undefined', 'put changed v2 v5']);
    expect([keys.isCurrent, shown()]).toEqual([true, ['same=v1', 'changed=v5']]);
  });
});

it('hides the pieces of a transaction while other partitions change, and drops them at a reset', () => {
  const mirror = new MirroredKeys();
  const apply = (...events: object[]) => events.flatMap((event) => mirror.apply(event)).map(({ keyText }) => keyText);
  expect(apply({ type: 'synced' }, put('a', 1, true), { ...put('other', 1), group: 2 })).toEqual(['other']);
  expect(apply(put('b', 2), put('c', 3, true))).toEqual(['a', 'b']);
  apply({ type: 'reset' }, { type: 'synced' });
  expect(apply(put('d', 4))).toEqual(['d']);
});
