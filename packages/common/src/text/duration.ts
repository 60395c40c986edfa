/** The one syntax of durations, for every flag, variable, file and HTTP parameter. Stateless. */

/** Largest first. */
const UNIT_MS = new Map([
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1000],
  ['ms', 1],
]);
const TERM = /(\d+(?:\.\d+)?)(ms|s|m|h|d)/gy;

/**
 * The milliseconds of "500ms", "1.5s" or "1h30m", not rounded. Undefined for any other form. A number without a unit
 * must be 0, or a whole number of `bareUnit`.
 *
 * @internal
 */
export function readDuration(text: string, bareUnit?: 'ms' | 'd'): number | undefined {
  if (text === '0') return 0;
  if (bareUnit !== undefined && /^\d+$/.test(text)) return Number(text) * (UNIT_MS.get(bareUnit) as number);
  const terms = [...text.matchAll(TERM)];
  if (terms.length === 0 || terms.map(([term]) => term).join('') !== text) return undefined;
  return terms.reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNIT_MS.get(unit) as number), 0);
}

/** The exact duration, in a form that {@link readDuration} accepts: "750ms", "9.5s", "1h30m". @internal */
export function showDuration(durationMs: number): string {
  let restMs = Math.round(durationMs);
  if (restMs < 1000) return `${restMs}ms`;
  let shown = '';
  for (const [unit, unitMs] of UNIT_MS) {
    if (unit === 's') break;
    if (restMs >= unitMs) shown += `${Math.floor(restMs / unitMs)}${unit}`;
    restMs %= unitMs;
  }
  return restMs === 0 ? shown : `${shown}${restMs / 1000}s`;
}
