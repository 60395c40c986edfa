/** Returns the size of a majority of `members`. */
export function majorityOf(members: number): number {
  return Math.floor(members / 2) + 1;
}

/** Sorts one number per member, the highest first. `Array.sort` would allocate a kilobyte for each acknowledgement. */
export function sortDescending(numbers: number[]): void {
  for (let sorted = 1; sorted < numbers.length; sorted += 1) {
    const next = numbers[sorted] as number;
    let place = sorted;
    for (; place > 0 && (numbers[place - 1] as number) < next; place -= 1)
      numbers[place] = numbers[place - 1] as number;
    numbers[place] = next;
  }
}
