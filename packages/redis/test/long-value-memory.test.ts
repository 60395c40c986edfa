/** A short request cannot multiply a long value in a node's memory. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { argumentsOf } from '../src/commands/command.ts';
import { commandOf } from '../src/commands/request.ts';
import { runCommand } from '../src/commands/table.ts';
import { Draft } from '../src/data/draft.ts';
import { DraftChunks } from '../src/data/draft-chunks.ts';
import type { Stored } from '../src/data/draft-host.ts';
import { LongText } from '../src/data/long-text.ts';
import { createServerClock } from '../src/data/server-clock.ts';
import { MIB } from './support/long-values.ts';
import { LAYOUT, MemoryStore } from './support/memory-store.ts';

const LONG = 'x'.repeat(MIB + 1);
const layout = LAYOUT;

it.each([
  ['set k', 'mget k k k'],
  ['hset k f', 'hmget k f f f'],
  ['xadd k 1 f', 'xread streams k k k 0 0 0'],
])('after "%s", "%s" joins the chunks once', (write, read) => {
  const store = new MemoryStore();
  store.layout = layout;
  store.call(...write.split(' '), LONG);
  const readChunks = vi.spyOn(DraftChunks.prototype, 'read');
  onTestFinished(() => readChunks.mockRestore());
  store.call(...read.split(' '));
  expect(readChunks.mock.calls.length).toBe(1);
});

it('returns the new bytes of a text that was read whole and then changed', () => {
  const text = new LongText('id', { length: 3, names: ['only'] }, { read: (keys) => keys.map(() => 'abc') });
  expect(text.slice()).toBe('abc');
  text.overwrite(1, 'x');
  expect(text.slice()).toBe('axc');
});

it.each([
  ['set k', 'bitop not TARGET k'],
  ['set k', 'copy k TARGET'],
  ['hset k f', 'copy k TARGET'],
  ['rpush k', 'copy k TARGET'],
])('after "%s", "%s" is refused as soon as its results exceed the budget', (write, line) => {
  const reads = new Map<string, Stored | undefined>();
  const draft = new Draft({
    reads,
    layout,
    nowMs: 0,
    clock: createServerClock(),
    resultBytesMax: 2 * MIB,
    pageCache: new Map<string, string>(),
    fetch: (needs) => needs.forEach((need) => reads.set(need, undefined)),
  });
  const run = (words: string[]) => runCommand(draft, commandOf(words), argumentsOf(words));
  run([...write.split(' '), LONG]);
  run(line.replace('TARGET', 'first').split(' '));
  expect(() => run(line.replace('TARGET', 'second').split(' '))).toThrow(`more than ${2 * MIB} bytes`);
});
