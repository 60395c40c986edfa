import { readLayout } from '@kvorum/common';
import { asNewerFormat, Noise } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { b, text } from '@kvorum/test-support/core/values';
import { checkSeal, CorruptRecord, readSealed, seal, UnknownFormat, unseal } from '../../../src/core/index.ts';

const sealed = (body: string, format = 1): Uint8Array => seal(format, (writer) => writer.raw(b(body)));

describe('sealed records', () => {
  it('round-trip their body', () => {
    for (const body of ['', 'a', 'x'.repeat(1000)]) {
      for (const format of [1, 2, 255]) expect(text(unseal(sealed(body, format), 'it', format))).toBe(body);
    }
  });

  it('are corrupt if any bit is flipped, or if they are truncated or extended', () => {
    const record = sealed('a value');
    const broken: Uint8Array[] = [Uint8Array.of(...record, 0)];
    for (let length = 0; length < record.length; length += 1) broken.push(record.subarray(0, length));
    for (let bit = 0; bit < record.length * 8; bit += 1) {
      const flipped = Uint8Array.from(record);
      flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      broken.push(flipped);
    }
    for (const each of broken) {
      expect(() => unseal(each, 'it', 1)).toThrow(CorruptRecord);
      expect(() => checkSeal(each, 'it')).toThrow(CorruptRecord);
    }
  });

  it('are named in the error if they are corrupt', () => {
    expect(() => unseal(Uint8Array.of(1, 2, 3, 4, 5), 'the layout record', 1)).toThrow('the layout record is corrupt');
  });

  it('of a newer or older format are refused with an error that names both formats', () => {
    for (const found of [0, 2, 255]) {
      expect(() => unseal(sealed('a', found), 'the layout record', 1)).toThrow(UnknownFormat);
      expect(() => unseal(sealed('a', found), 'the layout record', 1)).toThrow(
        `the layout record has format ${found}; this version of Kvorum reads format 1`,
      );
    }
    expect(() => readSealed(asNewerFormat(sealed('a')), 'it', 1, (reader) => reader.u8())).toThrow(UnknownFormat);
  });

  it('that hold a layout of a newer format throw UnknownFormat', () => {
    const record = seal(1, (writer) => writer.u8(77));
    expect(() => readSealed(record, 'the layout record', 1, readLayout)).toThrow(UnknownFormat);
    expect(() => readSealed(record, 'the layout record', 1, readLayout)).toThrow('has format 77; this version');
  });

  it('of an unknown format still pass checkSeal', () => {
    expect(() => checkSeal(sealed('a', 77), 'it')).not.toThrow();
  });

  it('with a valid checksum are corrupt if the body is too long or too short', () => {
    expect(() => readSealed(sealed('ab'), 'it', 1, (reader) => reader.u8())).toThrow(CorruptRecord);
    expect(() => readSealed(sealed('ab'), 'it', 1, (reader) => reader.u8())).toThrow('it is corrupt: 1 bytes after');
    expect(() => readSealed(sealed(''), 'it', 1, (reader) => reader.u8())).toThrow('it is corrupt: unexpected end');
  });

  it('made of random bytes are corrupt', () => {
    const noise = new Noise(5);
    for (let round = 0; round < 5000; round += 1) {
      expect(() => unseal(noise.bytes(noise.below(30)), 'it', 1)).toThrow(CorruptRecord);
    }
  });
});
