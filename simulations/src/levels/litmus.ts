/**
 * Litmus tests: small files whose clients may see something surprising at a weak level, and must not at a stronger one
 * (Alglave and others, "Litmus: Running Tests Against Hardware", TACAS 2011). Each is run with many seeds, on links of
 * which every one takes another time.
 */
import { fileURLToPath } from 'node:url';
import { labTimes } from '../lab/lab-world.ts';
import { RandomSource } from '../world/random-stream.ts';
import { readLevelsFile } from './levels-file.ts';
import { runLevelsFile } from './run-levels-file.ts';

export const litmusLevels = [
  'linearizable',
  'linearizable:any',
  'bounded:500',
  'sequential',
  'causal',
  'session',
  'eventual',
] as const;

export type LitmusLevel = (typeof litmusLevels)[number];

/** What a level forbids, these do. */
const asStrongAs = {
  linearizable: ['linearizable', 'linearizable:any'],
  sequential: ['linearizable', 'linearizable:any', 'sequential'],
  causal: ['linearizable', 'linearizable:any', 'sequential', 'causal'],
  session: ['linearizable', 'linearizable:any', 'sequential', 'causal', 'session'],
} as const satisfies Partial<Record<LitmusLevel, readonly LitmusLevel[]>>;

export interface LitmusTest {
  readonly name: string;
  /** In simulations/examples/levels. */
  readonly file: string;
  /** The weakest level that forbids the surprise. */
  readonly forbiddenAt: keyof typeof asStrongAs;
}

export const litmusTests: readonly LitmusTest[] = [
  { name: 'stale read', file: 'coherence', forbiddenAt: 'linearizable' },
  { name: 'store buffering', file: 'store-buffering', forbiddenAt: 'sequential' },
  { name: 'iriw', file: 'iriw', forbiddenAt: 'sequential' },
  { name: 'message passing', file: 'message-passing', forbiddenAt: 'causal' },
  { name: 'write-to-read causality', file: 'write-to-read-causality', forbiddenAt: 'causal' },
  { name: 'coherence', file: 'coherence', forbiddenAt: 'session' },
];

export function forbids(level: LitmusLevel, { forbiddenAt }: LitmusTest): boolean {
  const strong: readonly LitmusLevel[] = asStrongAs[forbiddenAt];
  return strong.includes(level);
}

/**
 * Between any two, clients too; and what a link between servers adds, so that one hears of a write long before another
 * one does.
 */
const HOP_MS = 10;
const DELAYS_MS = [0, 0, 100];

/** Returns the seeds, from `first` on, at which the clients saw the surprise. */
export function surprises(test: LitmusTest, level: LitmusLevel, first: number, seeds: number): number[] {
  const path = fileURLToPath(new URL(`../../examples/levels/${test.file}.json`, import.meta.url));
  const file = { ...readLevelsFile(path), level };
  const servers = Array.from({ length: file.servers }, (_, server) => server);
  return Array.from({ length: seeds }, (_, place) => first + place).filter((seed) => {
    const random = new RandomSource(seed).stream('links');
    const delays = servers.map((from) => servers.map((to) => (from === to ? 0 : random.pick(DELAYS_MS))));
    return runLevelsFile(file, seed, { ...labTimes(delays), hopMs: HOP_MS }, test.forbiddenAt).complaints.length > 0;
  });
}
