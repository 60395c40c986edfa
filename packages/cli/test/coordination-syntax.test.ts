import { showDuration } from '@kvorum/common';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { CommandReader } from '../src/input/command-reader.ts';
import { parseCommand } from '../src/command-table.ts';
import { parseDuration } from '../src/arguments/duration.ts';
import { shellWord } from '../src/text/words.ts';

const parse = (line: string) => parseCommand(new CommandReader().push(line)?.[0] ?? []);
const duration = (text: string) => parseDuration('--ttl', shellWord(text));
const bytes = (text: string) => new TextEncoder().encode(text);

describe('durations', () => {
  test.each([
    ['500ms', 500],
    ['1.5s', 1500],
    ['1h30m', 5_400_000],
    ['1m5ms', 60_005],
    ['7d', 604_800_000],
  ])('%s is converted to milliseconds', (text, expectedMs) => expect(duration(text)).toBe(expectedMs));

  test.each([
    ['0', 'greater than zero'],
    ['0s', 'greater than zero'],
    ['-5s', 'greater than zero'],
    ['10', 'needs a unit (ms, s, m, h or d), such as 10s'],
    ['0.1ms', 'at least 1ms'],
    [`${'9'.repeat(400)}d`, 'must be shorter'],
    ...['', 's', '1h30', '1e3s', '5 s', '5sec', '1M', 'Infinity'].map((text) => [text, 'is a duration such as']),
  ])('an invalid duration is refused with the rule that it breaks (%#)', (text, rule) => {
    expect(() => duration(text)).toThrow(rule);
    expect(() => duration(text)).toThrow('nothing was applied');
  });

  test('a shown duration parses to itself', () => {
    const roundTrip = (durationMs: number) => duration(showDuration(durationMs)) === durationMs;
    expect(fc.check(fc.property(fc.integer({ min: 1, max: 4e10 }), roundTrip), { seed: 1 }).counterexample).toBeNull();
  });
});

describe('words that look like flags', () => {
  test.each([
    ['put k "--ttl"', { value: { text: '--ttl' }, expiry: {} }],
    ['put -- --lease --ttl', { key: { text: '--lease' }, value: { text: '--ttl' } }],
    ['put k --ttl="5s"', { value: { text: '--ttl=5s' } }],
    ['add --ttl="5s" 7', { key: { text: '--ttl=5s' }, delta: 7n }],
    ['delete -- --prefix', { key: { text: '--prefix' } }],
    ['delete --lock="a"', { key: { text: '--lock=a' } }],
    ['put txn commit', { key: { text: 'txn' }, value: { text: 'commit' } }],
  ])('are operands in: %s', (line, expected) => expect(parse(line)).toMatchObject(expected));

  test('a quoted flag is a flag where it cannot be an operand', () => {
    expect(parse('put k v --ttl="5s" --lock="my lock" --fencing-token=3')).toMatchObject({
      expiry: { ttlMs: 5000 },
      guard: { name: bytes('my lock'), token: 3 },
    });
    expect(() => parse('put k v "--ttl=5s"')).toThrow('too many arguments');
  });
});

test.each([
  ['lock a', { program: [], permits: 1, waits: true, waitMs: undefined }],
  ['lock a --wait 1m -- ls --help -- \\x41 @f', { program: ['ls', '--help', '--', '\\x41', '@f'], waitMs: 60_000 }],
  ['lock a -- ls', { ttlMs: 10_000, killAfterMs: 1000 }],
  ['lock a --ttl 1h -- ls', { killAfterMs: 2000 }],
  ['lock -- --a -- ls', { lockName: bytes('--a'), program: ['ls'] }],
  ['elect a b -- ls', { value: { text: 'b' }, program: ['ls'] }],
  ['elect a --observe', { observed: bytes('a') }],
  ['watch --prefix --state', { target: { prefix: bytes('') }, start: 'state' }],
  ['delete --prefix --all', { prefix: bytes(''), all: true }],
  ['put k v --if-version 3', { name: 'cas', expected: { type: 'version', version: 3 } }],
  ['scan a --keys', { name: 'keys' }],
])('parses the operands and flags of: %s', (line, expected) => expect(parse(line)).toMatchObject(expected));

test.each([
  ['put k v --ttl 1s --lease 1', 'give --ttl or --lease, not both'],
  ['put k v --lock a', 'a guard needs both flags'],
  ['put k v --lock a --fencing-token ""', '--fencing-token takes a whole number from 1'],
  ['touch k -1s', 'greater than zero'],
  ['delete "" --prefix', 'add --all'],
  ['delete k --all', '--all needs --prefix'],
  ['delete k --prefix --lock a --fencing-token 1', 'cannot be guarded'],
  ['check k', 'one condition'],
  ['check k 1 --absent', 'one condition'],
  ['txn put k v', 'one quoted command'],
  ['lease grant 10', 'needs a unit'],
  ['lease revok 1', 'did you mean "lease revoke"?'],
  ['lock a ls', '"--" before the command'],
  ['lock -- make deploy', '"--" before the command'],
  ['lock a --', 'needs COMMAND'],
  ['lock a --wait 0', 'greater than zero'],
  ['lock a --permits 0', 'from 1'],
  ['elect a -- ls -l', '"--" before the command'],
  ['elect a', 'needs VALUE'],
  ['elect a b --observe', 'nothing else'],
  ['expire k 10', 'did you mean "touch"?'],
])('%s is refused', (line, message) => expect(() => parse(line)).toThrow(message));
