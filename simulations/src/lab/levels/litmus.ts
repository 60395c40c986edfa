/**
 * Litmus tests: small levels files whose clients may see an anomaly at a weak level, and must not at a stronger one
 * (Alglave and others, "Litmus: Running Tests Against Hardware", TACAS 2011). Each runs with many seeds, which choose
 * the delay of every link.
 */
import { fileURLToPath } from 'node:url';
import { labTimes } from '../lab-world.ts';
import { RandomSource } from '../../world/random-stream.ts';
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

/** For each level, the levels that are at least as strong. */
const asStrongAs = {
  linearizable: ['linearizable', 'linearizable:any'],
  sequential: ['linearizable', 'linearizable:any', 'sequential'],
  causal: ['linearizable', 'linearizable:any', 'sequential', 'causal'],
  session: ['linearizable', 'linearizable:any', 'sequential', 'causal', 'session'],
} as const satisfies Partial<Record<LitmusLevel, readonly LitmusLevel[]>>;

export interface LitmusTest {
  readonly name: string;
  /** The name of a file in simulations/examples/levels, without `.json`. */
  readonly file: string;
  /** The weakest level that forbids the anomaly. */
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
 * The delay between any two processes, and the extra delays that a link between servers may have. One server may thus
 * receive a write long before another.
 */
const HOP_MS = 10;
const DELAYS_MS = [0, 0, 100];

/** Returns the seeds, from `first` on, with which the clients saw the anomaly. */
export function surprises(test: LitmusTest, level: LitmusLevel, first: number, seeds: number): number[] {
  const path = fileURLToPath(new URL(`../../../examples/levels/${test.file}.json`, import.meta.url));
  const file = { ...readLevelsFile(path), level };
  const servers = Array.from({ length: file.servers }, (_, server) => server);
  return Array.from({ length: seeds }, (_, place) => first + place).filter((seed) => {
    const random = new RandomSource(seed).stream('links');
    const delays = servers.map((from) => servers.map((to) => (from === to ? 0 : random.pick(DELAYS_MS))));
    return runLevelsFile(file, seed, { ...labTimes(delays), hopMs: HOP_MS }, test.forbiddenAt).complaints.length > 0;
  });
}
