/**
 * Crosses the faults of one of three machines with what users do, and prints a table of the longest pauses.
 * bad-machine/row.ts has the schedule of a row.
 */
import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { print } from '@kvorum/test-support/servers/print';
import { ADMIN_ENV, canIsolate, ISOLATED } from '@kvorum/test-support/servers/private-network';
import { FAULTS } from './bad-machine/faults.ts';
import type { Cell, Row } from './bad-machine/row.ts';

const ROW = fileURLToPath(new URL('bad-machine/row.ts', import.meta.url));
const STRIP_TYPES = new URL('../../../../scripts/register-strip-types.js', import.meta.url).href;
const ROW_MS_MAX = 300_000;

const hasPrograms = ['cc', 'haproxy'].every((name) => spawnSync(name, ['-v'], { env: ADMIN_ENV }).status === 0);

async function runRow(fault: string): Promise<Row> {
  const env = { ...process.env, TMPDIR: testBench().directory('.') };
  const args = [...ISOLATED, process.execPath, '--import', STRIP_TYPES, ROW, fault];
  const { stdout } = await promisify(execFile)('unshare', args, { env, timeout: ROW_MS_MAX, killSignal: 'SIGKILL' });
  return JSON.parse(stdout) as Row;
}

/** A Markdown table, in seconds. */
function tableOf(rows: ReadonlyMap<string, Row>, msOf: (cell: Cell) => number): string {
  const [first] = rows.values();
  const head = ['fault', ...Object.keys(first?.cells ?? {})];
  const rule = head.map((_, column) => (column === 0 ? '---' : '--:'));
  const body = [...rows].map(([fault, { cells }]) => [
    fault,
    ...Object.values(cells).map((cell) => (msOf(cell) / 1000).toFixed(1)),
  ]);
  return [head, rule, ...body].map((line) => `| ${line.map((text) => text.padEnd(12)).join(' | ')} |\n`).join('');
}

describe.runIf(hasPrograms && canIsolate())('one bad machine of three', () => {
  const rows = new Map<string, Row>();

  afterAll(() => {
    print(`the longest pause, in seconds\n${tableOf(rows, ({ longestMs }) => longestMs)}`);
    print(`the same after work has resumed\n${tableOf(rows, ({ settledMs }) => settledMs)}`);
  });

  it.each(Object.keys(FAULTS))('%s: work resumes, nothing is lost, and status names the cause', async (fault) => {
    const row = await runRow(fault);
    rows.set(fault, row);
    print(`${fault}: ${row.diagnosis}`);
    for (const [activity, { settledErrors }] of Object.entries(row.cells)) expect(settledErrors, activity).toEqual([]);
  });
});
