/**
 * Strict serializability of a history, from the clients' replies alone: some order of the calls respects real time, and
 * gives every reply when the calls run one at a time.
 *
 * serializability.ts takes the order of writes from the decided logs. That is impossible for Redis commands, because a
 * gateway merges several commands into one commit, whose log entry has only their last values. So this checker searches
 * for the order (Wing and Gong, 1993), and remembers its dead ends (Lowe, 2017). The cost is exponential in the number
 * of calls that overlap, and a call with an unknown outcome overlaps all later ones. So the search tries the orders in
 * which the fewest of those calls took effect first.
 */

/** The value of each key that exists. */
export type KeyValues = Map<string, string>;

export interface SerialCall {
  /** Describes the call and its reply. */
  readonly name: string;
  readonly invokedMs: number;
  /** Infinity if the outcome is unknown. Such a call may take effect at any later time, or never. */
  readonly returnedMs: number;
  /** Applies the call to the state. Returns whether its reply is the one that the client got, if it got any. */
  apply(state: KeyValues): boolean;
}

/** A beginning of a serial order. */
interface Prefix {
  readonly state: KeyValues;
  /** The number of calls that are in the order, or in `open`. */
  readonly invoked: number;
  /** The indexes of the invoked calls that are not in the order yet. */
  readonly open: readonly number[];
}

const PREFIXES_MAX = 500_000;

/** All keys are absent at first. A search that reaches no verdict is a complaint too. */
export function serialOrderComplaints(history: readonly SerialCall[], prefixesMax = PREFIXES_MAX): string[] {
  const calls = history.toSorted((a, b) => a.invokedMs - b.invokedMs);
  const callAt = (index: number): SerialCall => calls[index] as SerialCall;
  const firstReturnMs = (open: readonly number[]): number => Math.min(...open.map((index) => callAt(index).returnedMs));

  /** Opens the calls that may be next: those that began before any open call returned. */
  function prefixOf(state: KeyValues, invoked: number, stillOpen: readonly number[]): Prefix {
    const open = [...stillOpen];
    for (; invoked < calls.length && callAt(invoked).invokedMs <= firstReturnMs(open); invoked += 1) open.push(invoked);
    return { state, invoked, open };
  }

  let furthest = prefixOf(new Map(), 0, []);
  let stack = [furthest];
  /** The prefixes that have one more call with an unknown outcome than those on the stack. */
  let deferred: Prefix[] = [];
  function nextPrefix(): Prefix | undefined {
    if (stack.length === 0) [stack, deferred] = [deferred, stack];
    return stack.pop();
  }

  const seen = new Set<string>();
  for (let prefix = nextPrefix(); prefix !== undefined; prefix = nextPrefix()) {
    const { state, invoked, open } = prefix;
    if (firstReturnMs(open) === Infinity) return [];
    if (firstReturnMs(open) > firstReturnMs(furthest.open)) furthest = prefix;
    if (seen.size > prefixesMax) return [`no verdict on ${calls.length} calls after ${prefixesMax} steps`];
    // The call that returns first is pushed last, and so tried first.
    for (const index of open.toSorted((a, b) => callAt(b).returnedMs - callAt(a).returnedMs || b - a)) {
      const next = new Map(state);
      if (!callAt(index).apply(next)) continue;
      const isUnknown = callAt(index).returnedMs === Infinity;
      // A call with an unknown outcome that changes nothing may as well stay open.
      if (isUnknown && textOf(next) === textOf(state)) continue;
      const rest = open.filter((other) => other !== index);
      const longer = prefixOf(next, invoked, rest);
      const identity = `${longer.invoked} ${longer.open.join()} ${textOf(next)}`;
      if (!seen.has(identity)) (isUnknown ? deferred : stack).push(longer);
      seen.add(identity);
    }
  }
  const lines = furthest.open.map(callAt).map((call) => `  ${call.invokedMs} to ${call.returnedMs} ms: ${call.name}`);
  const heading = `not serializable: no order gets past ${firstReturnMs(furthest.open)} ms`;
  return [[`${heading}; one ends in the state ${textOf(furthest.state)}, with these calls open:`, ...lines].join('\n')];
}

function textOf(state: KeyValues): string {
  return JSON.stringify(Object.fromEntries([...state].sort(([a], [b]) => (a < b ? -1 : 1))));
}
