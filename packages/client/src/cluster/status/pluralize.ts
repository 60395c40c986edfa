/** Returns a number with its noun, as in "1 key" or "2 keys". */
export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
