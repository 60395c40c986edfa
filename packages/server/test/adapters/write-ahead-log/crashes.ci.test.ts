/**
 * Random work on a simulated directory: whatever happens to the process, the machine and single calls, and whenever,
 * what was acknowledged is there, the commit that was under way is there as a whole or not at all, and what was read
 * once stays.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Noise } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import { sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import type { KnownLog } from '../../../src/adapters/storage/write-ahead-log/recovery.ts';
import { WriteAheadLog } from '../../../src/adapters/storage/write-ahead-log/write-ahead-log.ts';
import { GROUPS, LogModel, showStored, someWrites } from './log-model.ts';
import type { Lie, Trouble } from '../simulated-files.ts';
import { isInjected, SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';

const SEEDS = 1000;
const SEGMENT_BYTES = 1024;
const LIVES = 6;
const COMMITS = 60;

/** Works on one directory through several lives of a process. Throws when the log is not what it must be. */
async function live(seed: number, lie?: Lie, Log = WriteAheadLog): Promise<void> {
  const noise = new Noise(seed);
  const directory = new SimulatedDirectory(noise);
  /** What was noted of the log, some time ago. */
  let known: KnownLog | undefined;
  /** What may be on disk: the second one if the last commit is. */
  let possible = [new LogModel()];
  for (let life = 0; life < LIVES; life += 1) {
    const trouble = troubleOf(noise);
    const files = new SimulatedFiles(directory, noise, { ...trouble, lie });
    const attempt = <T>(work: Promise<T>): Promise<T | 'ended'> =>
      Promise.race([work, files.killed]).then(
        (result) => (result === 'killed' ? 'ended' : result),
        (error: Error) => {
          if (!isInjected(error)) throw error;
          return 'ended';
        },
      );
    const log = await attempt(Log.open(files, { known, newId: 1 + life, segmentBytes: SEGMENT_BYTES }));
    if (log !== 'ended') {
      known ??= log.known;
      const found = GROUPS.map((group) => showStored(log.read(group)));
      let model = possible.find((each) => GROUPS.every((group, place) => each.show(group) === found[place]));
      if (model === undefined) {
        const expected = possible.map((each) => GROUPS.map((group) => each.show(group)).join('; ')).join('\n or ');
        throw new Error(`seed ${seed}, life ${life}: found ${found.join('; ')}\ninstead of ${expected}`);
      }
      possible = [model];
      for (let number = 0; number < COMMITS; number += 1) {
        const writes = someWrites(noise, model, `${life}.${number}`, SEGMENT_BYTES);
        const next = model.with(writes);
        possible = [model, next];
        if ((await attempt(log.commit(writes))) === 'ended') break;
        model = next;
        possible = [next];
        if (noise.below(20) === 0) known = log.known;
        // A header is rewritten in place, which relies on the system to write it in one piece.
        const shrinks = seed % 4 === 0 && trouble.shortWrites !== true && noise.below(5) === 0;
        if (shrinks && (await attempt(log.shrink())) === 'ended') break;
      }
    }
    if (noise.below(2) === 0) directory.losePower();
  }
}

function troubleOf(noise: Noise): Trouble {
  const at = 1 + noise.below(noise.below(2) === 0 ? 12 : 120);
  return { ...(noise.below(4) === 0 ? { failsAt: at } : { killedAt: at }), shortWrites: noise.below(3) === 0 };
}

const chosen = sampleOf(seedsUpTo(SEEDS), 7);

it(`a WAL keeps every acknowledged commit through crashes and I/O errors (${chosen.length} seeds)`, async () => {
  for (const seed of chosen) await live(seed);
  expect.assertions(0);
});

it.each<Lie>(['writes', 'names'])('the crash test fails on a disk that does not sync %s', async (lie) => {
  const all = async (): Promise<void> => {
    for (let seed = 1; seed <= 100; seed += 1) await live(seed, lie);
  };
  await expect(all()).rejects.toThrow();
});

/** A copy of the compiled log with one edit. The patterns match any private name, so a rename breaks nothing. */
async function logWith(find: RegExp, replace: string): Promise<typeof WriteAheadLog> {
  const compiled = new URL('../../../dist/adapters/storage/write-ahead-log/', import.meta.url);
  const common = new URL('../../../../common/dist/index.js', import.meta.url);
  const copy = mkdtempSync(path.join(tmpdir(), 'kvorum-planted-'));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  let places = 0;
  for (const name of readdirSync(compiled).filter((each) => each.endsWith('.js'))) {
    const source = readFileSync(new URL(name, compiled), 'utf8');
    places += [...source.matchAll(find)].length;
    const text = source
      .replaceAll(find, replace)
      .replaceAll('@kvorum/common', common.href)
      .replace(/^\/\/# source.*/m, '');
    writeFileSync(path.join(copy, name), text.replaceAll(/(?<=from ["'])\.\.\//g, `${compiled.href}../`));
  }
  expect(places).toBe(1);
  return ((await import(path.join(copy, 'write-ahead-log.js'))) as { WriteAheadLog: typeof WriteAheadLog })
    .WriteAheadLog;
}

it.each([
  ['a segment is recycled too early', /(this\.#\w+) < oldest;/g, '$1 <= oldest && $1 < segment;'],
  ['the tail is cut too far', /end: (\w+)\.end,/g, 'end: $1.last ?? $1.end,'],
  ['the name of a new segment is not synced', /await this\.#\w+\.syncNames\(\);(?=\s*await this\.#\w+\?\.close)/g, ''],
  ['what a start has read is not synced', /await \w+\(files, read, replayed\);/g, ''],
])('the crash test catches a planted bug: %s', { tags: 'release' }, async (_, find, replace) => {
  const Log = await logWith(find, replace);
  const all = async (): Promise<void> => {
    for (let seed = 1; seed <= SEEDS; seed += 1) await live(seed, undefined, Log);
  };
  await expect(all()).rejects.toThrow(/is missing|are missing|is corrupt|instead of/);
});
