/** Prints results as Markdown tables. */
import { quantile } from './statistics.js';

/** Prints the head, and returns a function that prints a row. The first `labels` columns are aligned left. */
export function table(head, labels = 1) {
  const row = (...cells) => print(`| ${cells.map(show).join(' | ')} |`);
  print('');
  row(...head);
  row(...head.map((_, column) => (column < labels ? '---' : '--:')));
  return row;
}

export function print(line) {
  process.stdout.write(`${line}\n`);
}

/** Numbers get at most two decimals, and none from 100 on. A figure that is missing is an empty cell. */
export function show(cell) {
  if (Array.isArray(cell)) return cell.map(show).join(', ');
  if (typeof cell === 'string') return cell;
  if (!Number.isFinite(cell)) return '';
  const size = Math.abs(cell);
  const digits = Number.isInteger(cell) || size >= 100 ? 0 : size >= 10 ? 1 : 2;
  return cell.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

/** The median, with the quartiles in brackets. */
export function showSpread(values) {
  const [low, middle, high] = [0.25, 0.5, 0.75].map((share) => show(quantile(values, share)));
  return `${middle} (${low} to ${high})`;
}

/** `failures` counts failed operations by error code. */
export function showFailures(failures) {
  return show(Object.entries(failures).map(([code, count]) => `${show(count)} ${code}`)) || '0';
}
