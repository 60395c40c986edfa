/** A count with its noun, for messages: "1 node", "3 nodes". */
export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
