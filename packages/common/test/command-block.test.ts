/**
 * What passes over commands must agree with what reads them: a block that was let into a log is decoded by every
 * member.
 */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { command, fixed } from '@kvorum/test-support/core/arbitraries';
import {
  commandBytes,
  decodeAll,
  decodeCommands,
  DecodeError,
  decodeReplies,
  encodeCommands,
  encodeReplies,
  encodeUtf8,
  CommandCursor,
  keyHash,
  readCommandBlock,
} from '../src/index.ts';

const numbered = fc.array(fc.record({ sequence: fc.nat(), command }), { minLength: 1 });

it("a block round-trips its commands, and a cursor reports each one's type, key and weight", () => {
  const property = fc.property(numbered, (commands) => {
    const block = encodeCommands(commands);
    expect(decodeCommands(block)).toEqual(commands);
    const shown: unknown[] = [];
    for (const cursor = new CommandCursor(block); cursor.next();) {
      expect({ sequence: cursor.sequence, command: cursor.decode() }).toEqual(commands[shown.length]);
      shown.push([cursor.type, block.bytes.slice(cursor.keyStart, cursor.keyEnd), cursor.weight]);
    }
    expect(shown).toEqual(commands.map(({ command: each }) => [each.type, each.key, commandBytes(each)]));
  });
  fc.assert(property, { ...fixed, numRuns: runsOf(fixed.numRuns) });
});

it('a block with a changed byte is refused, or its count and weight match its decoded commands', () => {
  const property = fc.property(numbered, fc.nat(), fc.nat(255), (commands, at, byte) => {
    const bytes = Uint8Array.of(commands.length, ...encodeCommands(commands).bytes);
    bytes[at % bytes.length] = byte;
    let block;
    try {
      block = decodeAll(bytes, readCommandBlock);
    } catch (error) {
      return error instanceof DecodeError;
    }
    const again = encodeCommands(decodeCommands(block));
    return again.length === block.length && again.weight === block.weight;
  });
  fc.assert(property, { ...fixed, numRuns: runsOf(2000) });
});

it.each(['k', 'seven-b', 'a{tag}b', '{open', 'close}', '{}'])(
  'the hash of the key %s does not depend on the bytes around it',
  (key) => {
    const layout = { routing: 'tag' } as const;
    expect(keyHash(layout, encodeUtf8(`{x${key}y}`), 2, 2 + key.length)).toBe(keyHash(layout, encodeUtf8(key)));
  },
);

it('consecutive versions take about one byte each in a reply', () => {
  const results = Array.from({ length: 100 }, (_, place) => ({ type: 'written', version: 2 ** 40 + place }) as const);
  const replies = [{ id: 1, body: { type: 'results', results, served: { node: 1, ballot: 1, revision: 1 } } }] as const;
  expect(decodeReplies(encodeReplies(replies))).toEqual(replies);
  expect(encodeReplies(replies).length).toBeLessThan(120);
});
