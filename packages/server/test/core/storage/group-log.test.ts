/** What a log of several groups holds of one, and what of it must be written again before a segment is free. */
import { decodeAll, DecodeError, Writer } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { b, entries, text } from '@kvorum/test-support/core/values';
import { runsOf } from '@kvorum/test-support/sample';
import type { LogRecord } from '../../../src/core/index.ts';
import { CorruptRecord, GroupLog, viewLogRecord, writeLogRecord } from '../../../src/core/index.ts';

const record = (from: number, names: string, more: Partial<LogRecord> = {}): LogRecord => ({
  group: 3,
  hardState: b('h'),
  compactedIndex: 0,
  kind: 'append',
  from,
  entries: names === '' ? [] : entries(names),
  ...more,
});

/** "2: c d", from the compacted index on. */
function show(log: GroupLog): string {
  const stored = log.read();
  return `${stored.compactedIndex}: ${stored.entries.map(({ payload }) => text(payload)).join(' ')}`;
}

/** Entries a to f in segments 1, 2 and 4. */
function filled(): GroupLog {
  const log = new GroupLog(3);
  log.apply(record(0, 'a b'), 1);
  log.apply(record(2, 'c d'), 2);
  log.apply(record(4, 'e f'), 4);
  return log;
}

it('oldestSegment is the oldest segment that holds a live entry or the head of the log', () => {
  const log = filled();
  expect(log.oldestSegment).toBe(1);
  log.apply(record(6, '', { compactedIndex: 3 }), 5);
  expect([show(log), log.oldestSegment]).toEqual(['3: d e f', 2]);
  log.apply(record(3, '', { compactedIndex: 3 }), 5);
  expect([show(log), log.oldestSegment]).toEqual(['3: ', 5]);
});

it('a log no longer needs a segment once its entries are copied to a newer one', () => {
  const log = filled();
  const copy = log.copyOf(1, 1000) as LogRecord;
  expect(copy).toEqual(record(0, 'a b', { kind: 'copy' }));
  log.apply(copy, 5);
  expect([show(log), log.oldestSegment, log.copyOf(1, 1000)]).toEqual(['0: a b c d e f', 2, undefined]);
});

it('copying a segment one entry at a time yields the same log', () => {
  const log = filled();
  const later = new GroupLog(3);
  for (const each of [record(2, 'c d'), record(4, 'e f')]) later.apply(each, each.from);
  for (const [from, name] of ['a', 'b'].entries()) {
    const copy = log.copyOf(1, 1) as LogRecord;
    expect(copy).toEqual(record(from, name, { kind: 'copy' }));
    for (const each of [log, later]) each.apply(copy, 5);
  }
  for (const each of [log, later]) expect([show(each), each.oldestSegment]).toEqual(['0: a b c d e f', 2]);
});

it('a log that lacks a segment is corrupt until the copy of that segment is applied', () => {
  const log = new GroupLog(3);
  log.apply(record(2, 'c d'), 2);
  log.apply(record(4, 'e f'), 4);
  expect(() => log.read()).toThrow(CorruptRecord);
  log.apply(record(0, 'a b', { kind: 'copy' }), 5);
  expect([show(log), log.oldestSegment]).toEqual(['0: a b c d e f', 2]);
});

it('copyOf returns only the head for a segment that holds the head and no live entries', () => {
  const log = new GroupLog(3);
  log.apply(record(0, 'a'), 1);
  log.apply(record(1, '', { compactedIndex: 1 }), 2);
  expect(log.copyOf(1, 1000)).toBeUndefined();
  expect(log.copyOf(2, 1000)).toEqual(record(1, '', { compactedIndex: 1 }));
});

it('log records round-trip, and mutated ones throw nothing but DecodeError', () => {
  const noise = new Noise(3);
  for (const each of [record(0, 'a b'), record(2 ** 50, '', { hardState: undefined, kind: 'copy' })]) {
    const writer = new Writer();
    writeLogRecord(writer, each);
    const bytes = writer.finish();
    expect(decodeAll(bytes, viewLogRecord)).toEqual(each);
    for (let round = 0; round < runsOf(5000); round += 1) {
      try {
        decodeAll(noise.mutate(bytes), viewLogRecord);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
      }
    }
  }
});
