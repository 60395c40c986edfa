/**
 * Random damage to the files of a log: it is refused, or the log has all that it is known to have had, and goes on from
 * there. What was written after that was noted may be missing, as if it had been under way.
 */
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import type { KnownLog } from '../../../src/adapters/storage/write-ahead-log/recovery.ts';
import { WriteAheadLog } from '../../../src/adapters/storage/write-ahead-log/write-ahead-log.ts';
import { CorruptRecord, UnknownFormat } from '../../../src/core/index.ts';
import { GROUPS, LogModel, showStored, someWrites } from './log-model.ts';
import { SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';

const SEEDS = completeOr(2000, 400);
const SEGMENT_BYTES = 1024;
/** Disks lose and mistake pieces of one size. */
const BLOCK_BYTES = 64;

/** Returns what became of it. Throws when that is none of what may become of it. */
async function damaged(seed: number): Promise<'refused' | 'whole' | 'shorter'> {
  const noise = new Noise(seed);
  const directory = new SimulatedDirectory(noise);
  const open = (known?: KnownLog): Promise<WriteAheadLog> => {
    return WriteAheadLog.open(new SimulatedFiles(directory, noise), { known, newId: 7, segmentBytes: SEGMENT_BYTES });
  };
  let log = await open();
  let known = log.known;
  let model = new LogModel();
  /** What may be found: all since it was noted how far the log had come. */
  let possible = [model];
  let former = new Map<string, Buffer>();
  const work = async (commits: number): Promise<void> => {
    for (let number = 0; number < commits; number += 1) {
      const writes = someWrites(noise, model, `${log.known.sequence}`, SEGMENT_BYTES);
      await log.commit(writes);
      model = model.with(writes);
      possible.push(model);
      if (noise.below(30) === 0)
        former = new Map([...directory.names].map(([name, { shown }]) => [name, Buffer.from(shown)]));
      if (noise.below(30) > 0) continue;
      known = log.known;
      possible = [model];
    }
  };
  await work(noise.below(150));
  await log.close();
  for (let times = 1 + noise.below(2); times > 0; times -= 1) damage(directory, noise, former);
  try {
    log = await open(known);
  } catch (error) {
    if (!(error instanceof CorruptRecord || error instanceof UnknownFormat)) throw error;
    expect(error.message).toContain('/data/log/');
    return 'refused';
  }
  const show = (each: LogModel): string => GROUPS.map((group) => each.show(group)).join('; ');
  const shown = (): string => GROUPS.map((group) => showStored(log.read(group))).join('; ');
  const found = possible.findLast((each) => show(each) === shown());
  if (found === undefined) throw new Error(`seed ${seed}: found ${shown()}\ninstead of ${show(model)}`);
  const outcome = found === model ? 'whole' : 'shorter';
  model = found;
  await work(noise.below(50));
  log = await open(log.known);
  expect(shown(), `seed ${seed}, later`).toBe(show(model));
  return outcome;
}

/** `former` is what files once had. */
function damage(directory: SimulatedDirectory, noise: Noise, former: ReadonlyMap<string, Buffer>): void {
  const names = [...directory.names.keys()];
  if (names.length === 0) return;
  const some = (): string => names[noise.below(names.length)] as string;
  const name = some();
  const other = directory.names.get(some())?.shown ?? Buffer.alloc(0);
  const blocks = 1 + noise.below(noise.below(2) === 0 ? 2 : 16);
  /** Changes some blocks of the file. */
  const change = (changed: (piece: Buffer, at: number) => void): void =>
    directory.rewrite(name, (bytes) => {
      const at = BLOCK_BYTES * noise.below(1 + Math.floor(bytes.length / BLOCK_BYTES));
      if (at < bytes.length) changed(bytes.subarray(at, at + BLOCK_BYTES * blocks), at);
      return bytes;
    });
  const kinds = [
    () => {
      change((piece) => {
        const place = noise.below(piece.length);
        piece[place] = (piece[place] ?? 0) ^ (1 << noise.below(8));
      });
    },
    () => change((piece) => piece.fill(0)),
    () => change((piece) => piece.set(noise.bytes(piece.length))),
    // A write that was lost, and one that went astray.
    () => change((piece, at) => piece.set(former.get(name)?.subarray(at, at + piece.length) ?? [])),
    () => change((piece) => piece.set(other.subarray(BLOCK_BYTES * noise.below(16)).subarray(0, piece.length))),
    () => directory.rewrite(name, (bytes) => bytes.subarray(0, noise.below(bytes.length + 1))),
    () => directory.rewrite(name, (bytes) => Buffer.concat([bytes, Buffer.alloc(1 + noise.below(100))])),
    () => directory.rewrite(name, () => Buffer.from(other)),
    () => directory.change((all) => all.delete(name)),
  ];
  kinds[noise.below(kinds.length)]?.();
}

it(`a damaged WAL is refused, or keeps every commit up to its saved position (${SEEDS} seeds)`, async () => {
  const outcomes = { refused: 0, whole: 0, shorter: 0 };
  for (let seed = 1; seed <= SEEDS; seed += 1) outcomes[await damaged(seed)] += 1;
  // Each of them happens.
  expect(Math.min(...Object.values(outcomes)), JSON.stringify(outcomes)).toBeGreaterThan(SEEDS / 50);
});
