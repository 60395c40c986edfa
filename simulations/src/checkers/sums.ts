/**
 * Linearizability of counters that clients only read and add 1 to. The general checker has no model of `add`.
 *
 * Each addition returns one more than the previous one, so its result is its position in the order, and the check needs
 * no search:
 *
 * - No two additions return the same value.
 * - The order of the results respects real time.
 * - Each value that no addition returned is explained by its own addition of unknown outcome, which began early enough.
 */

export interface SumCall {
  readonly key: string;
  readonly kind: 'add' | 'read';
  /**
   * The counter's value after the addition, or the value that was read. Additions that certainly failed are not
   * recorded.
   */
  readonly value: number | 'unknown';
  /**
   * The positions of the invocation and the return in the sequence of all such events. `returned` is Infinity if the
   * outcome is unknown.
   */
  readonly invoked: number;
  readonly returned: number;
}

interface Told extends SumCall {
  readonly value: number;
}

/** Checks that the operations on a key are linearizable. `final` was read when no operation was in flight. */
export function sumComplaints(key: string, calls: readonly SumCall[], final: number): string[] {
  const name = `sum ${JSON.stringify(key)}`;
  const last: SumCall = { key, kind: 'read', value: final, invoked: Infinity, returned: Infinity };
  const told = [...calls, last].filter((call): call is Told => call.value !== 'unknown');
  const bad = told.find(({ value, kind }) => !Number.isSafeInteger(value) || value < (kind === 'add' ? 1 : 0));
  if (bad !== undefined) return [`${name} was ${bad.value}, which is not a count of additions`];
  const unknown = calls.filter(({ kind, value }) => kind === 'add' && value === 'unknown');
  return [...twice(name, told), ...backwards(name, told), ...unexplained(name, told, unknown)];
}

function twice(name: string, told: readonly Told[]): string[] {
  const seen = new Set<number>();
  for (const { kind, value } of told) {
    if (kind === 'add' && seen.has(value)) return [`${name} became ${value} by two additions`];
    if (kind === 'add') seen.add(value);
  }
  return [];
}

/** A call's position in the order: a read of n comes after the addition that returned n, and before the next one. */
function placeOf({ kind, value }: Told): number {
  return kind === 'add' ? value : value + 0.5;
}

/** Checks the real-time order: no call returns before a call with an earlier position is invoked. */
function backwards(name: string, told: readonly Told[]): string[] {
  const descending = [...told].sort((a, b) => placeOf(b) - placeOf(a));
  let earliest: Told | undefined;
  let pending: Told[] = [];
  for (const call of descending) {
    const [first] = pending;
    if (first !== undefined && placeOf(first) > placeOf(call)) {
      for (const each of pending) if (earliest === undefined || each.returned < earliest.returned) earliest = each;
      pending = [];
    }
    if (earliest !== undefined && earliest.returned < call.invoked) {
      return [`${name} was ${earliest.value} before the ${call.kind} was asked that gave ${call.value}`];
    }
    pending.push(call);
  }
  return [];
}

/**
 * Checks the values that no addition returned. The k-th of them needs k additions of unknown outcome that were invoked
 * before any call returned that value or a higher one.
 */
function unexplained(name: string, told: readonly Told[], unknown: readonly SumCall[]): string[] {
  const given = new Set(told.filter(({ kind }) => kind === 'add').map(({ value }) => value));
  const highest = Math.max(...told.map(({ value }) => value));
  const asked = unknown.map(({ invoked }) => invoked).sort((a, b) => a - b);
  // For each value, the earliest return of a call with that value.
  const passed = new Map<number, number>();
  for (const { value, returned } of told) passed.set(value, Math.min(passed.get(value) ?? Infinity, returned));
  const missing: { value: number; before: number }[] = [];
  let before = Infinity;
  for (let value = highest; value >= 1; value -= 1) {
    before = Math.min(before, passed.get(value) ?? Infinity);
    if (!given.has(value)) missing.unshift({ value, before });
  }
  for (const [place, { value, before: by }] of missing.entries()) {
    if ((asked[place] ?? Infinity) > by || place >= asked.length) {
      return [`${name} passed ${value}, which no addition gave: ${unknown.length} are of unknown outcome`];
    }
  }
  return [];
}
