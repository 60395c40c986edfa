/**
 * Sets of message numbers, as bitmaps in arrays of integers. A set may be the tail of a longer array, starting at the
 * index `from`. An array never ends in zero, so a longer set is never a subset of a shorter one.
 */

/** The bits per integer. V8 stores integers of this size without boxing. */
const BITS = 30;

/** Adds the message, and returns whether it was new. */
export function add(list, from, message) {
  const at = from + Math.floor(message / BITS);
  while (list.length <= at) list.push(0);
  const bit = 1 << (message % BITS);
  if ((list[at] & bit) !== 0) return false;
  list[at] |= bit;
  return true;
}

export function has(list, from, message) {
  const at = from + Math.floor(message / BITS);
  return at < list.length && (list[at] & (1 << (message % BITS))) !== 0;
}

/** Whether `some` is a subset of `all`. */
export function isWithin(some, all, from) {
  if (some.length > all.length) return false;
  for (let at = from; at < some.length; at += 1) if ((some[at] & ~all[at]) !== 0) return false;
  return true;
}

/**
 * Calls `visit` with each message that is in the list and in the set `chosen`, but not in the set `known`, in ascending
 * order.
 */
export function forEachOf(list, from, chosen, known, visit) {
  const end = Math.min(list.length - from, chosen.length);
  for (let at = 0; at < end; at += 1) {
    let bits = list[from + at] & chosen[at];
    if (at < known.length) bits &= ~known[at];
    for (; bits !== 0; bits &= bits - 1) visit(at * BITS + 31 - Math.clz32(bits & -bits));
  }
}
