/**
 * `npm run lab`: protocols side by side. Ends with status 1 when a history lacks the consistency level that its
 * protocol promises.
 */
import { writeFileSync } from 'node:fs';
import { writeComparison } from '@kvorum/report';
import { terminalOutput } from '../cli/console.ts';
import { invocation } from '../cli/bundled.ts';
import { labCommand, readLabFlags } from './flags.ts';
import { pageOf } from './page.ts';
import { measureAll, violations } from './results.ts';
import { besideEachOther, recordFault } from './side-by-side.ts';
import { markdownText, terminalText } from './table-text.ts';
import { tablesOf } from './tables.ts';

const argv = process.argv.slice(2);
const flags = readLabFlags(labCommand(), argv);
const output = terminalOutput();
const { impossible = [] } = flags;
if (impossible.length > 0)
  output.warn(`skipping faults that need more nodes than the delay matrix has: ${impossible.join(', ')}`);
const results = measureAll(flags, (what) => output.progress.update(() => what));
output.progress.end();
const tables = tablesOf(results, flags);
output.print(terminalText(flags.protocols, tables));

const command = [invocation('lab'), ...argv.map((word) => (word.includes(' ') ? `"${word}"` : word))].join(' ');
if (flags.json !== undefined) save(flags.json, `${JSON.stringify({ command, ...results }, null, 2)}\n`);
if (flags.markdown !== undefined) save(flags.markdown, markdownText(tables));
if (flags.report !== undefined) save(flags.report, pageOf(results, flags, command));
if (flags.sideBySide !== undefined) {
  const [fault = ''] = flags.faults;
  const { protocols, seed, clients, delay } = flags;
  const struck = { fault, nodes: Math.max(...flags.nodes), seed, clients, delay, replay: command };
  const runs = protocols.map((protocol) => recordFault({ protocol, ...struck }));
  save(flags.sideBySide, writeComparison(besideEachOther(runs, fault)));
}

const violated = violations(results);
if (violated.length > 0) output.warn(violated.join('; '));
if (violated.length > 0) process.exitCode = 1;

/** A file that cannot be written fails the run, but the other files are still written. */
function save(file: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (error) {
    output.warn(`error: cannot write ${file}: ${(error as Error).message}`);
    process.exitCode = 1;
  }
}
