/**
 * The ways to offer load. A closed loop keeps a number of operations in flight. An open loop starts operations at a
 * fixed rate, whether or not earlier ones were answered, and counts a latency from when the operation was due, so that
 * a pause of the store is not hidden (coordinated omission).
 */
import { setTimeout as delay } from 'node:timers/promises';
import { quantile } from './statistics.js';

const WAIT_MS_MAX = 300_000;
const POLL_MS = 20;
const FAILURE_PAUSE_MS = 1;
const FILL_OUTSTANDING = 1000;
/** Shorter gaps between acknowledgements are not recorded. */
const PAUSE_MS_MIN = 5;

export const keyOf = (number) => `key-${number}`;
export const randomKey = (keys) => keyOf(Math.floor(Math.random() * keys));

/** Returns a condition that holds for the next `ms`. */
export function during(ms) {
  const endMs = performance.now() + ms;
  return () => performance.now() < endMs;
}

export async function millisecondsOf(action) {
  const startMs = performance.now();
  await action();
  return performance.now() - startMs;
}

/** Polls until `probe` resolves to a truthy value, and returns that value. A rejection counts as false. */
export async function until(what, probe, pollMs = POLL_MS) {
  let cause;
  for (const endMs = performance.now() + WAIT_MS_MAX; performance.now() < endMs; await delay(pollMs)) {
    const result = await probe().catch((error) => void (cause = error));
    if (result) return result;
  }
  throw new Error(`timed out waiting for ${what}`, { cause });
}

/**
 * Calls `each` with 0, 1, 2 and so on while `hasMore` allows it, with `outstanding` calls in flight. Returns the number
 * of calls.
 */
export async function inParallel(outstanding, hasMore, each) {
  let next = 0;
  const loop = async () => {
    while (hasMore(next)) await each(next++);
  };
  await Promise.all(Array.from({ length: outstanding }, loop));
  return next;
}

/** Puts each key from number `from` up to `keys` once. */
export function fill(client, { from = 0, keys, value, outstanding = FILL_OUTSTANDING }) {
  const hasMore = (next) => from + next < keys;
  return inParallel(outstanding, hasMore, (next) => client.put(keyOf(from + next), value));
}

/** `operation` gets the number of its caller, which is below `outstanding`. */
export async function closedLoop(outstanding, hasMore, operation) {
  const results = new Results();
  const loop = async (_, caller) => {
    while (hasMore()) {
      const startMs = performance.now();
      try {
        await operation(caller);
        results.succeeded(startMs);
      } catch (error) {
        results.failed(error);
        await delay(FAILURE_PAUSE_MS);
      }
    }
  };
  await Promise.all(Array.from({ length: outstanding }, loop));
  return results.finish();
}

/** `hasMore` and `operation` get the number of the operation, and `operation` also the time at which it was due. */
export async function openLoop(rate, hasMore, operation) {
  const results = new Results();
  const startMs = performance.now();
  const dueMsOf = (number) => startMs + (number * 1000) / rate;
  const start = (number, dueMs) =>
    operation(number, dueMs).then(
      () => results.succeeded(dueMs),
      (error) => results.failed(error),
    );
  let next = 0;
  // The loop sleeps for at least 1 ms, because the servers need the CPU too.
  for (; hasMore(next); await delay(Math.max(1, dueMsOf(next) - performance.now())))
    for (const nowMs = performance.now(); dueMsOf(next) <= nowMs && hasMore(next); next += 1)
      start(next, dueMsOf(next));
  // Late answers count, and so does the time until they arrive.
  while (results.ended < next) await delay(1);
  return results.finish();
}

/** An open loop that lasts for `seconds`. At a rate of 0 it only waits. */
export async function paced(rate, seconds, operation) {
  const hasMore = (next) => next < rate * seconds;
  const [result] = await Promise.all([openLoop(rate, hasMore, operation), delay(seconds * 1000)]);
  return result;
}

class Results {
  ended = 0;
  #startMs = performance.now();
  #latencies = [];
  #failures = {};

  succeeded(sinceMs) {
    this.ended += 1;
    this.#latencies.push(performance.now() - sinceMs);
  }

  failed(error) {
    const code = error.code ?? error.message;
    this.ended += 1;
    this.#failures[code] = (this.#failures[code] ?? 0) + 1;
  }

  /**
   * The number of operations that succeeded, their latencies in milliseconds, and the number of failures by error code.
   */
  finish() {
    const tookMs = performance.now() - this.#startMs;
    return { count: this.#latencies.length, tookMs, latencies: this.#latencies, failures: this.#failures };
  }
}

/** The failures of several results together. */
export function failuresOf(results) {
  const all = {};
  for (const { failures = {} } of results)
    for (const [code, count] of Object.entries(failures)) all[code] = (all[code] ?? 0) + count;
  return all;
}

/** For a benchmark whose figures are void if an operation fails. */
export function withoutFailures(result) {
  if (Object.keys(result.failures).length > 0) throw new Error(`operations failed: ${JSON.stringify(result.failures)}`);
  return result;
}

/** The rate and the latencies of a result. */
export function summarize({ count, tookMs, latencies }) {
  const [medianMs, p99Ms, longestMs] = [0.5, 0.99, 1].map((share) => quantile(latencies, share));
  return { perSecond: (count / tookMs) * 1000, medianMs, p99Ms, longestMs };
}

/**
 * The gaps between the acknowledged writes of each group, as a client sees them. Times are those of
 * `performance.now()`.
 */
export class Pauses {
  #lastMs = [];
  #pauses = [];

  /** Takes the result of a put. */
  acknowledged({ served: { group } }) {
    const toMs = performance.now();
    const fromMs = this.#lastMs[group] ?? toMs;
    this.#lastMs[group] = toMs;
    if (toMs - fromMs >= PAUSE_MS_MIN) this.#pauses.push({ group, fromMs, toMs });
  }

  /** The longest pause that overlaps the interval, among the groups that `isIncluded` accepts. */
  longest(fromMs, toMs, isIncluded = () => true) {
    return this.#pauses
      .filter((pause) => isIncluded(pause.group) && Math.max(pause.fromMs, fromMs) < Math.min(pause.toMs, toMs))
      .reduce((longest, pause) => Math.max(longest, pause.toMs - pause.fromMs), 0);
  }
}
