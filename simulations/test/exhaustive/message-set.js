/**
 * Sets of messages, by their numbers: bits in a list of whole numbers. A set may be the end of a longer list, `from` a
 * place on. The last number of a list is not zero, so a shorter set lacks something of a longer one.
 */

/** As many as a list keeps without a box for each number. */
const BITS = 30;

/** Tells whether it is new. */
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

/** Whether `all` has all of `some`. */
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
