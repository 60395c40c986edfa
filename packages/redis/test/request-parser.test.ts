import { describe, expect, it } from 'vitest';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { runsOf, seedsUpTo } from '@kvorum/test-support/sample';
import { RandomStream } from '../../../simulations/src/world/random-stream.ts';
import { ARGUMENT_BYTES, INLINE_BYTES_MAX, REQUEST_BYTES_MAX, TEXT_BYTES_MAX, VALUE_BYTES_MAX } from '../src/limits.ts';
import { splitInline } from '../src/resp/inline-command.ts';
import { ReplyError, toBytes } from '../src/resp/reply.ts';
import type { Words } from '../src/resp/request-parser.ts';
import { RequestParser } from '../src/resp/request-parser.ts';

/** The commands, the refusals as `skipped: …`, and a protocol error as `closed: …`. Any other exception escapes. */
function parse(input: string, chunkBytes: () => number = () => Infinity) {
  const received: (Words | string)[] = [];
  const parser = new RequestParser((each) =>
    received.push(each instanceof ReplyError ? `skipped: ${each.message}` : each),
  );
  let mostBytes = 0;
  try {
    for (let at = 0; at < input.length;) {
      const chunk = toBytes(input.slice(at, (at += chunkBytes())));
      parser.push(chunk);
      // The parser must not rely on a chunk afterwards.
      chunk.fill(0);
      mostBytes = Math.max(mostBytes, parser.bufferedBytes);
    }
  } catch (cause) {
    if (!(cause instanceof ReplyError)) throw cause;
    received.push(cause.message.replace('ERR Protocol error', 'closed'));
  }
  return { received, mostBytes, leftBytes: parser.bufferedBytes };
}

/** Splits a stand-in for the line, which gives access to its characters only through methods that count them. */
function splitCountingReads(line: string) {
  let reads = 0;
  const counted = (text: string): string => {
    reads += text.length;
    return text;
  };
  const standIn = {
    length: line.length,
    charAt: (at: number) => counted(line.charAt(at)),
    slice: (start: number, end: number) => counted(line.slice(start, end)),
  };
  const words = splitInline(standIn as string);
  return { words, reads };
}

const PING = frame(['ping']);
const SOCKET_CHUNK_BYTES = 65_536;

describe('the request parser', () => {
  it.each<[string, Words[]]>([
    ['*2\r\n$3\r\nGET\r\n$1\r\na\r\n', [['GET', 'a']]],
    ['*2\r\n$0\r\n\r\n$4\r\n\r\n\0\xff\r\n', [['', '\r\n\0\xff']]],
    [`*0\r\n*-1\r\n\r\n\n \t\r\n${PING}`, [['ping']]],
    ['*2\r\n$3\r\nGET\r\n$1\r\na\r', []],
    [`PING\r\n${PING}  set \t a  b \n`, [['PING'], ['ping'], ['set', 'a', 'b']]],
    [String.raw`set "a b" "\x41\xff\n\"\\\q\xZ" ""` + '\r\n', [['set', 'a b', 'A\xff\n"\\qxZ', '']]],
    [String.raw`set 'a\'b' '\n"' a"b c"` + '\n', [['set', "a'b", '\\n"', 'ab c']]],
    ['GET /\r\n', [['GET', '/']]],
  ])('reads %j', (input, commands) => {
    expect(parse(input).received).toEqual(commands);
    expect(parse(input, () => 1).received).toEqual(commands);
  });

  it.each([
    ['*x\r\n', 'invalid multibulk length'],
    ['*\r\n', 'invalid multibulk length'],
    ['*1\n', 'invalid multibulk length'],
    ['*2147483648\r\n', 'invalid multibulk length'],
    ['*1\r\n:1\r\n', "expected '$', got ':'"],
    ['*1\r\n$-1\r\n', 'invalid bulk length'],
    ['*1\r\n$536870913\r\n', 'invalid bulk length'],
    ['*1\r\n$1\r\nab\r\n', 'an argument is longer than its length says'],
    ['get "a\r\n', 'unbalanced quotes in request'],
    ["get 'a'b\r\n", 'unbalanced quotes in request'],
    ['GET / HTTP/1.1\r\n', 'this port serves the Redis protocol, not HTTP'],
    ['POST / HTTP/1.1\r\n', 'this port serves the Redis protocol, not HTTP'],
    ['Host: a\r\n', 'this port serves the Redis protocol, not HTTP'],
    ['\x16\x03\x01', 'this server does not use TLS; connect with redis://'],
  ])('stops at %j, after the commands before it', (input, reason) => {
    for (const bytes of [1, Infinity])
      expect(parse(PING + input + PING, () => bytes).received).toEqual([['ping'], `closed: ${reason}`]);
  });

  it.each(['', '*', '*1\r\n$'])('stops at an endless line after %j', (start) => {
    const { received, mostBytes } = parse(start + '1'.repeat(4 * INLINE_BYTES_MAX), () => 1000);
    expect(received).toEqual(['closed: too big inline request']);
    expect(mostBytes).toBeLessThanOrEqual(2 * INLINE_BYTES_MAX);
  });

  it('takes a command at the limits', () => {
    const words = ['a'.repeat(VALUE_BYTES_MAX), 'b'.repeat(REQUEST_BYTES_MAX - VALUE_BYTES_MAX - 2 * ARGUMENT_BYTES)];
    const { received, mostBytes, leftBytes } = parse(frame(words), () => SOCKET_CHUNK_BYTES);
    expect(received).toEqual([words]);
    expect(mostBytes).toBeLessThanOrEqual(REQUEST_BYTES_MAX + 2 * VALUE_BYTES_MAX);
    expect(leftBytes).toBe(0);
  });

  const tooLong = (): string => PING.repeat(TEXT_BYTES_MAX / 8).slice(0, TEXT_BYTES_MAX + 1);
  it.each([
    [
      'long arguments',
      () => ['mset', tooLong(), tooLong(), 'a'],
      /^skipped: ERR an argument has 8388609 bytes/,
      SOCKET_CHUNK_BYTES,
    ],
    [
      'many bytes',
      () => Array<string>(4000).fill('a'.repeat(2000)),
      /^skipped: ERR the command exceeds/,
      REQUEST_BYTES_MAX + SOCKET_CHUNK_BYTES,
    ],
    [
      'many arguments',
      () => Array<string>(REQUEST_BYTES_MAX / ARGUMENT_BYTES + 1).fill(''),
      /^skipped: ERR the command exceeds/,
      SOCKET_CHUNK_BYTES,
    ],
  ])('refuses a command with %s once, and skips it in bounded memory', (_, words, refusal, bytesMax) => {
    const { received, mostBytes, leftBytes } = parse(PING + frame(words()) + PING, () => SOCKET_CHUNK_BYTES);
    expect(received).toEqual([['ping'], expect.stringMatching(refusal), ['ping']]);
    expect(mostBytes).toBeLessThanOrEqual(bytesMax);
    expect(leftBytes).toBe(0);
  });

  it.each(['*2147483647\r\n', '*1\r\n$536870912\r\n'])('refuses %j at once, and reserves nothing', (input) => {
    expect(parse(input)).toEqual({ received: [expect.stringMatching(/^skipped/)], mostBytes: 0, leftBytes: 0 });
  });

  it.each([' ', '\v', '\f ', 'a', 'a\v', 'a ', '\\', "\\'", '\\"', '\\x', '"" ', '"', "'"])(
    'splits a maximum-length line of %j with at most four reads per character',
    (unit) => {
      for (const start of ['', '"', "'"])
        for (const end of ['', '"', "'a"]) {
          const line = `${start}${unit.repeat(Math.floor((INLINE_BYTES_MAX - 4) / unit.length))}${end}`;
          const { words, reads } = splitCountingReads(line);
          expect(JSON.stringify(words)).toBe(JSON.stringify(splitInline(line)));
          expect(reads).toBeLessThanOrEqual(4 * line.length);
        }
    },
  );
});

describe.each(seedsUpTo(runsOf(5)))('the request parser with seed %i', (seed) => {
  const PIECES = [
    '\r\n',
    '\r',
    '\n',
    '*',
    '$',
    '-',
    '0',
    '1',
    '9999999',
    ' ',
    '"',
    "'",
    '\\',
    '*1\r\n',
    '$1\r\n',
    '\v',
  ];
  const several = <Item>(random: RandomStream, most: number, make: () => Item): Item[] =>
    Array.from({ length: random.int(1, most) }, make);
  const noise = (random: RandomStream, most: number): string =>
    several(random, most, () => (random.chance(0.7) ? random.pick(PIECES) : String.fromCharCode(random.int(0, 255))))
      .join('')
      .slice(random.int(0, 1));
  const quoted = (word: string): string => `"${toBytes(word).toString('hex').replaceAll(/../g, '\\x$&')}"`;

  function validInput(random: RandomStream) {
    const commands = several(random, 6, () => several(random, 4, () => noise(random, 12)));
    const texts = commands.map((words) => (random.chance(0.8) ? frame(words) : `${words.map(quoted).join(' ')}\r\n`));
    return { commands, input: texts.join('') };
  }

  it('parses the same commands however the input is split into chunks', () => {
    const random = new RandomStream(seed, 'chunks');
    for (let run = 0; run < 300; run += 1) {
      const { commands, input } = validInput(random);
      for (const most of [1, 7, 200])
        expect(parse(input, () => random.int(1, most))).toMatchObject({ received: commands, leftBytes: 0 });
    }
  });

  it('parses random and mutated bytes the same however they are split, in bounded memory', () => {
    const random = new RandomStream(seed, 'mutations');
    for (let run = 0; run < 1000; run += 1) {
      let input = random.chance(0.3) ? noise(random, 60) : validInput(random).input;
      for (let left = random.int(1, 3); left > 0; left -= 1) {
        const at = random.int(0, input.length);
        input = input.slice(0, at) + noise(random, 2) + input.slice(at + random.int(0, 3));
      }
      const { received, mostBytes } = parse(input, () => random.int(1, 9));
      expect(received, JSON.stringify(input)).toEqual(parse(input).received);
      // The announced words count before they arrive.
      expect(mostBytes).toBeLessThanOrEqual(REQUEST_BYTES_MAX + 2 * input.length);
    }
  });
});
