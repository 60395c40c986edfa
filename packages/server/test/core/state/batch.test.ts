import { DecodeError, encodeCommands } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { add, cas, put } from '@kvorum/test-support/core/values';
import { runsOf } from '@kvorum/test-support/sample';
import type { Batch, LoggedCommand } from '../../../src/core/index.ts';
import { decodeBatch, encodeBatch, loggedBytes } from '../../../src/core/index.ts';

const commands: readonly LoggedCommand[] = [
  { type: 'open-session' },
  {
    ...{ type: 'execute', session: 7, floor: 2, after: 0 },
    commands: encodeCommands([
      { sequence: 3, command: put('k', 'v') },
      { sequence: 5, command: put('l', 'w') },
    ]),
  },
  {
    ...{ type: 'execute', session: 0, floor: 0, after: 0 },
    commands: encodeCommands([{ sequence: 0, command: cas('k', undefined, 'v') }]),
  },
  {
    ...{ type: 'execute', session: 1, floor: 1, after: 2 ** 52 },
    commands: encodeCommands([{ sequence: 1, command: add('k', -(2n ** 63n)) }]),
  },
  { type: 'advance', after: 9 },
  { type: 'open-session', principal: 2 ** 48 },
  {
    ...{ type: 'execute', session: 1, floor: 1, after: 4, principal: 1 },
    commands: encodeCommands([{ sequence: 1, command: put('k', 'v') }]),
  },
  {
    ...{ type: 'execute', session: 1, floor: 1, after: 4, principal: 1, splits: 2 },
    commands: encodeCommands([{ sequence: 2, command: put('k', 'v') }]),
  },
  { type: 'counts', counts: [1, 4, 12] },
  {
    type: 'cut',
    counts: [2, 6],
    members: [
      [2, 1],
      [1, 2],
    ],
  },
];

describe('a batch', () => {
  it('with a tombstone limit is read as data directory 6 stores it', () => {
    const stored = Uint8Array.of(12, 0, 0, 0x80, 0x20);
    expect(decodeBatch(stored)).toEqual({ elapsedMs: 12, outageMs: 0, commands: [], tombstoneBytesMax: 4096 });
  });

  it('with an expiry limit is read as data directory 6 stores it', () => {
    const stored = Uint8Array.of(12, 0, 0, 0x80, 0x80, 0x80, 0x80, 0x40, 0x80, 0x01);
    expect(decodeBatch(stored)).toEqual({ elapsedMs: 12, outageMs: 0, commands: [], expiredKeysMax: 128 });
  });

  it.each([undefined, true])('keeps the limit of its sweep, with ignoresTags %s', (ignoresTags) => {
    const header = { wallMs: 1, shares: 1, spareBytes: undefined, clusterVersion: 8, ignoresTags, sweepMsMax: 3 };
    const batch = { elapsedMs: 12, outageMs: 0, commands: [], header };
    expect(decodeBatch(encodeBatch(batch))).toMatchObject(batch);
  });

  it('decodes to what was encoded', () => {
    for (const batch of [
      { elapsedMs: 0, outageMs: 0, commands: [] },
      { elapsedMs: 12, outageMs: 12, commands },
      { elapsedMs: 12, outageMs: 0, commands, tombstoneBytesMax: 0 },
      { elapsedMs: 12, outageMs: 0, commands: [], tombstoneBytesMax: 4096 },
      { elapsedMs: 12, outageMs: 0, commands, expiredKeysMax: 1 },
      { elapsedMs: 12, outageMs: 0, commands, tombstoneBytesMax: 0, expiredKeysMax: 128 },
      { elapsedMs: 2 ** 42, outageMs: 5, commands: commands.slice(1) },
    ]) {
      expect(decodeBatch(encodeBatch(batch))).toEqual(batch);
    }
  });

  it.each([
    ['more outage than time', { elapsedMs: 5, outageMs: 6 }],
    ['more time than any cluster lives', { elapsedMs: 2 ** 42 + 1, outageMs: 0 }],
    ['time that goes back', { elapsedMs: -1, outageMs: 0 }],
    ['a part of a millisecond', { elapsedMs: 0.5, outageMs: 0 }],
  ])('with %s cannot be encoded', (_what, elapsed) => {
    expect(() => encodeBatch({ ...elapsed, commands: [] })).toThrow(RangeError);
  });

  it('whose outage exceeds its elapsed time cannot be decoded', () => {
    expect(() => decodeBatch(Uint8Array.of(5, 6, 0))).toThrow(DecodeError);
  });

  it('of random bytes either decodes or throws a DecodeError', () => {
    const noise = new Noise(17);
    let decoded: Batch[] = [];
    for (let round = 0; round < runsOf(20_000); round += 1) {
      try {
        decoded = [...decoded, decodeBatch(noise.bytes(noise.below(12)))].slice(-3);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
      }
    }
    expect(decoded.length).toBeGreaterThan(0);
  });

  it("encodes a command's `after` only if it exceeds the group's revision, and caps it at 2^52", () => {
    const [, , , command] = commands as [LoggedCommand, LoggedCommand, LoggedCommand, LoggedCommand];
    const written = (after: number, revision: number): Batch => {
      const logged = { ...command, after } as LoggedCommand;
      return decodeBatch(encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [logged] }, revision));
    };
    expect(written(8, 8).commands).toEqual([{ ...command, after: 0 }]);
    expect(written(9, 8).commands).toEqual([{ ...command, after: 9 }]);
    expect(written(Number.MAX_SAFE_INTEGER, 8).commands).toEqual([{ ...command, after: 2 ** 52 }]);
  });

  it('has an estimated size at most 200 bytes above its encoded size, and never below it', () => {
    const large = {
      type: 'execute',
      session: 1,
      floor: 0,
      after: 0,
      commands: encodeCommands([
        { sequence: 1, command: put('k', 'x'.repeat(3000)) },
        { sequence: 2, command: put('k', 'x'.repeat(2000)) },
      ]),
    } as const;
    const length = encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [large] }).length;
    expect(loggedBytes(large)).toBeGreaterThanOrEqual(length);
    expect(loggedBytes(large)).toBeLessThan(length + 200);
  });
});
