/**
 * The tiers of tests: see docs/testing/tests.md. A file's name gives its tier, and the variable TIER gives that of a
 * run. The tiers `quick` and `ci` run their own files. `release`, the default, runs all files.
 */

const TIERS = ['quick', 'ci', 'release'] as const;
type Tier = (typeof TIERS)[number];

export function tierOfRun(wanted = process.env['TIER']): Tier {
  const tier = TIERS.find((each) => each === (wanted || 'release'));
  if (tier === undefined) throw new Error(`TIER takes quick, ci or release, not "${wanted}"`);
  return tier;
}

/** Whether the run takes the complete lists of which even the release tier takes a sample. */
export function isCompleteRun(wanted = process.env['COMPLETE']): boolean {
  if (wanted === '1') return true;
  if (!wanted || wanted === '0') return false;
  throw new Error(`COMPLETE takes 1 or 0, not "${wanted}"`);
}
