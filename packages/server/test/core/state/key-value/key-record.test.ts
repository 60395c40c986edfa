import { Writer } from '@kvorum/common';
import { withFlippedBit, asNewerFormat } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { CorruptRecord, seal, sealAt, UnknownFormat } from '../../../../src/core/index.ts';
import type { KeyRecord } from '../../../../src/core/state/key-value/key-record.ts';
import { beginKeyRecord, decodeKeyRecord } from '../../../../src/core/state/key-value/key-record.ts';

function encode(record: KeyRecord): Uint8Array {
  const writer = new Writer();
  beginKeyRecord(writer, record);
  const bytes = writer.raw(record.value).finish();
  sealAt(bytes, 0, bytes.length);
  return bytes;
}

describe('the record of a key', () => {
  it.each([
    { version: 1, value: b('') },
    { version: 2 ** 40, value: b('v') },
    { version: 3, value: b('v'), deadlineMs: 12_345_678 },
    { version: 3, value: b('v'), lease: 77 },
    { version: 3, value: b('v'), deadlineMs: 0, lease: 0 },
  ])('decodes to what was encoded: %o', (record) => {
    expect(decodeKeyRecord(encode(record))).toEqual(record);
  });

  it('uses no bytes for an absent deadline or lease', () => {
    expect(encode({ version: 1, value: b('v') })).toHaveLength(4 + 1 + 1 + 1 + 1);
  });

  it('with an unknown flag throws CorruptRecord', () => {
    for (const flags of [16, 32, 0x80, 0xff]) {
      const record = seal(1, (writer) => writer.u8(flags).uint(1).raw(b('v')));
      expect(() => decodeKeyRecord(record)).toThrow(CorruptRecord);
      expect(() => decodeKeyRecord(record)).toThrow(`a value is corrupt: unknown flags ${flags}`);
    }
  });

  it('that lacks a field which its flags announce throws CorruptRecord', () => {
    const record = seal(1, (writer) => writer.u8(3).uint(1).uint(2));
    expect(() => decodeKeyRecord(record)).toThrow(CorruptRecord);
  });

  it('throws CorruptRecord for a flipped bit, and UnknownFormat for a newer format', () => {
    const record = encode({ version: 1, value: b('v') });
    expect(() => decodeKeyRecord(withFlippedBit(record))).toThrow(CorruptRecord);
    expect(() => decodeKeyRecord(asNewerFormat(record))).toThrow(UnknownFormat);
    expect(() => decodeKeyRecord(asNewerFormat(record))).toThrow('format 2; this version of Kvorum reads format 1');
  });
});
