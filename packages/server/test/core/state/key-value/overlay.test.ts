import { bytesToMapKey, fnv1a, mapKeyToBytes } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { runsOf } from '@kvorum/test-support/sample';
import { decodeKeyRecord } from '../../../../src/core/state/key-value/key-record.ts';
import { Overlay } from '../../../../src/core/state/key-value/overlay.ts';

const named = (name: string): Uint8Array => mapKeyToBytes(name);

describe('an overlay', () => {
  it('matches a model for gets, for range scans in both directions, and for its flushed records', () => {
    const noise = new Noise(5);
    const overlay = new Overlay();
    const model = new Map<string, number | undefined>();
    const name = (): string => String.fromCharCode(...Array.from({ length: noise.below(4) }, () => noise.below(256)));
    for (let version = 1; version < runsOf(3000); version += 1) {
      const [changed, isRemoved] = [name(), noise.below(4) === 0];
      const bytes = named(changed);
      if (isRemoved) overlay.remove(bytes);
      else overlay.append(bytes, 0, bytes.length, version, b('v'), 0, 1);
      model.set(changed, isRemoved ? undefined : version);
      const asked = noise.below(2) === 0 ? changed : name();
      expect(overlay.get(named(asked))).toEqual(
        model.has(asked) ? { found: model.get(asked) && { version: model.get(asked), value: b('v') } } : undefined,
      );
      if (noise.below(10) > 0) continue;
      const [from, to, reverse] = [name(), noise.below(3) === 0 ? undefined : name(), noise.below(2) === 0];
      const wanted = [...model]
        .filter(([each]) => each >= from && (to === undefined || each < to))
        .sort(([one], [other]) => (one < other === reverse ? 1 : -1));
      const found = [...overlay.inOrder(named(from), to === undefined ? to : named(to), reverse)].map(
        ([each, value]) => [each, value?.version],
      );
      expect(found).toEqual(wanted);
    }
    const stored = Array.from(overlay.records(), ({ key, value }) => [
      bytesToMapKey(key.subarray(1)),
      value && decodeKeyRecord(value).version,
    ]);
    expect(stored).toEqual([...model].sort(([one], [other]) => (one < other ? -1 : 1)));
  });

  it('finds keys that were chosen to collide', { tags: 'release' }, () => {
    const overlay = new Overlay();
    const keys: Uint8Array[] = [];
    for (let number = 0; keys.length < 300; number += 1) {
      const key = b(`${number}`);
      if ((fnv1a(key) & 0x3fff) === 7) keys.push(key);
    }
    for (const [version, key] of keys.entries()) overlay.append(key, 0, key.length, version, key, 0, key.length);
    for (const [version, key] of keys.entries()) expect(overlay.get(key)?.found?.version).toBe(version);
  });
});
