/**
 * Binary search: the first index below `length` for which `holds` is true, or `length` if there is none. `holds` must
 * also be true for all later indexes.
 */
export function firstPlace(length: number, holds: (place: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
