/** Prints the results of the coordination benchmark as Markdown tables. */

export function printTable(title, head, rows) {
  const lines = [head, head.map((_, place) => (place === 0 ? '---' : '--:')), ...rows];
  process.stdout.write(`${title}\n\n${lines.map((cells) => `| ${cells.map(show).join(' | ')} |\n`).join('')}\n`);
}

export function show(cell) {
  if (typeof cell !== 'number') return cell ?? '';
  return cell.toLocaleString('en-US', { maximumFractionDigits: Math.abs(cell) < 100 ? 2 : 0 });
}
