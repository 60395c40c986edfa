/**
 * The tiers of tests: see docs/testing/tests.md. A file's name gives its tier, and the variable TIER gives that of a
 * run. The tiers `quick` and `ci` run their own files. `release`, the default, runs all files with all seeds.
 */

const TIERS = ['quick', 'ci', 'release'] as const;
type Tier = (typeof TIERS)[number];

export function tierOfRun(wanted = process.env['TIER']): Tier {
  const tier = TIERS.find((each) => each === (wanted || 'release'));
  if (tier === undefined) throw new Error(`TIER takes quick, ci or release, not "${wanted}"`);
  return tier;
}
