/**
 * The uncommitted report of a run. A result has the `mutant`, its `status` (one of `STATUSES`), a
 * `detail` and, if a simulation caught the mutant, the `checkers` that complained.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { checkerNames } from './checkers.js';
import { root } from './compiled.js';

const STATUSES = ['survived', 'stale', 'deferred', 'skipped', 'caught'];

export function outputFile(name) {
  const folder = new URL('.mutants/', root);
  mkdirSync(folder, { recursive: true });
  return fileURLToPath(new URL(name, folder));
}

/** Counts the results by status, for each method of detection. */
export function summary(results) {
  return [...new Set(results.map(({ method }) => method))].map((method) => {
    const own = results.filter((result) => result.method === method);
    const counts = STATUSES.map((status) => `${own.filter((result) => result.status === status).length} ${status}`);
    return `${method}: ${counts.join(', ')}`;
  });
}

/** Returns the path of the report. */
export function writeReport(results) {
  const idle = checkerNames.filter((name) => !results.some(({ checkers }) => checkers?.includes(name)));
  const rows = STATUSES.flatMap((status) => results.filter((result) => result.status === status)).map(
    ({ mutant, method, status, detail }) => [mutant.name, status, method, mutant.wrong, detail],
  );
  const table = [['Mutant', 'Status', 'Method', 'Defect', 'Detail'], Array(5).fill('---'), ...rows];
  const lines = [
    '# Mutation report\n',
    ...summary(results).map((line) => `- ${line}`),
    `- checkers that caught nothing in this run: ${idle.join('; ') || 'none'}\n`,
    ...table.map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`),
  ];
  const file = outputFile('report.md');
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}
