/** Returns the size of a majority of `members`. */
export function majorityOf(members: number): number {
  return Math.floor(members / 2) + 1;
}
