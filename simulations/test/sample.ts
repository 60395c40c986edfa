/**
 * Samples of checks that are many of one kind and take minutes. SAMPLE says what is run:
 * - nothing, as when vitest is called by itself: all of them;
 * - `quick`, as `npm test` does: one of {@link SAMPLES} samples, by the commit, so that commit by commit all are run;
 * - `change`, as CI does: larger ones, by the commit too, so that `npm run check` takes less than a quarter of an hour;
 * - `quick-17` and `change-17`: that sample again, as the end of a run names it (see sample-reporter.ts).
 */
import { sourceNow } from '../src/cli/source.ts';

export interface SampleNote {
  /** Such as `planted bugs`. */
  readonly what: string;
  readonly chosen: number;
  readonly of: number;
  /** What SAMPLE repeats it with. */
  readonly name: string;
}

declare module 'vitest' {
  interface TaskMeta {
    sample?: SampleNote;
  }
}

export interface Sample<T> {
  readonly chosen: readonly T[];
  /** For the tests that make it. */
  readonly meta: { readonly sample: SampleNote };
}

/** Into how many parts the checks are divided, of which one is run. */
interface Parts {
  readonly quick: number;
  /** All, if it does not say. */
  readonly change?: number;
}

/** Divided by each number of parts that is in use. */
const SAMPLES = 48;
const ALL = 'all';

export function sampleOf<T>(what: string, all: readonly T[], parts: Parts, name = sampleName()): Sample<T> {
  const [kind, number] = name.split('-');
  const of = kind === 'quick' ? parts.quick : kind === 'change' ? (parts.change ?? 1) : 1;
  const chosen = all.filter((_, place) => place % of === Number(number ?? 0) % of);
  return { chosen, meta: { sample: { what, chosen: chosen.length, of: all.length, name } } };
}

/** `all`, or its kind and number. */
export function sampleName(wanted = process.env['SAMPLE'], source = sourceNow()): string {
  if (wanted === undefined || wanted === '' || wanted === ALL) return ALL;
  const [, kind, number = Number.parseInt(source.commit ?? '0', 16) % SAMPLES] =
    /^(quick|change)(?:-(\d{1,2}))?$/.exec(wanted) ?? [];
  if (kind !== undefined && Number(number) < SAMPLES) return `${kind}-${number}`;
  throw new Error(
    `SAMPLE takes quick, change or ${ALL}, or one of them again such as quick-17 (0 to ${SAMPLES - 1}), not "${wanted}"`,
  );
}
