/**
 * A histogram of about 3 KB. Each of its 26 octaves has 16 equal steps, so a quantile is off by at most a sixteenth.
 * Durations range from 1 µs to 65 s, and sizes from 1 byte to 64 MiB. Values outside the range count in the nearest
 * step.
 *
 * The exposed buckets are the octaves from the ninth on. Their edges coincide with steps and are the same on every
 * node, so histograms can be summed. The smallest duration is exactly 1/1,024 ms, which puts an edge on 0.25 ms.
 */
import type { MetricFamily } from './metrics.ts';

const STEP_BITS = 4;
const STEPS = 1 << STEP_BITS;
const OCTAVES = 26;
const FIRST_EXPOSED_OCTAVE = 8;
const EXPOSED_BUCKETS = 17;
/** The upper edge of the last step, measured in steps of the first octave. It is a 31-bit integer. */
const STEPS_MAX = STEPS << OCTAVES;

/** The counts that all empty histograms share. Many of a node's histograms are never used. */
const nothing = new Float64Array(OCTAVES * STEPS);

/** The lower edge of the first octave, in the family's unit. */
function smallest(unit: MetricFamily['unit']): number {
  return unit === 'seconds' ? 1 / 1_024_000 : 1;
}

/** The upper edges of the buckets that are exposed: 0.25 ms, 0.5 ms, … 16.384 s, or 256 bytes, … 16 MiB. */
export function exposedBounds(unit: MetricFamily['unit']): readonly number[] {
  return Array.from({ length: EXPOSED_BUCKETS }, (_, bucket) =>
    // Dividing avoids a rounding error: 0.25 ms must print as 0.00025.
    unit === 'seconds' ? 2 ** (FIRST_EXPOSED_OCTAVE + bucket) / 1_024_000 : 2 ** (FIRST_EXPOSED_OCTAVE + bucket),
  );
}

export class LogLinearHistogram {
  readonly #smallest: number;
  readonly #stepsPerUnit: number;
  #counts = nothing;
  #count = 0;
  #sum = 0;

  constructor(unit: MetricFamily['unit']) {
    this.#smallest = smallest(unit);
    this.#stepsPerUnit = STEPS / this.#smallest;
  }

  get count(): number {
    return this.#count;
  }

  get sum(): number {
    return this.#sum;
  }

  /**
   * Records a value. A value on an edge counts in the lower bucket, as Prometheus's `le` requires. Negative values and
   * NaN are ignored.
   */
  observe(value: number, times = 1): void {
    if (!(value >= 0)) return;
    if (this.#count === 0) this.#counts = new Float64Array(OCTAVES * STEPS);
    this.#sum += value * times;
    this.#count += times;
    const place = Math.min(Math.ceil(value * this.#stepsPerUnit), STEPS_MAX) - 1;
    if (place < STEPS) {
      this.#counts[0] = (this.#counts[0] as number) + times;
      return;
    }
    const octave = 31 - STEP_BITS - Math.clz32(place);
    const step = (octave << STEP_BITS) + ((place >>> octave) & (STEPS - 1));
    this.#counts[step] = (this.#counts[step] as number) + times;
  }

  /** The upper edge of the step that the quantile is in, 0 ≤ quantile ≤ 1; 0 when nothing was observed. */
  quantile(quantile: number): number {
    const rank = Math.max(1, Math.ceil(quantile * this.#count));
    let seen = 0;
    for (const [step, count] of this.#counts.entries()) {
      seen += count;
      if (seen >= rank) return this.#edge(step + 1);
    }
    return 0;
  }

  /** Returns, for each exposed bound, the number of observations at or below it. */
  cumulative(): readonly number[] {
    const counts: number[] = [];
    let seen = 0;
    for (let bucket = 0; bucket < EXPOSED_BUCKETS; bucket += 1) {
      const from = bucket === 0 ? 0 : (FIRST_EXPOSED_OCTAVE + bucket - 1) * STEPS;
      for (let step = from; step < (FIRST_EXPOSED_OCTAVE + bucket) * STEPS; step += 1)
        seen += this.#counts[step] as number;
      counts.push(seen);
    }
    return counts;
  }

  /** Returns the lower edge of a step. */
  #edge(step: number): number {
    return ((STEPS + (step % STEPS)) / STEPS) * 2 ** Math.floor(step / STEPS) * this.#smallest;
  }
}
