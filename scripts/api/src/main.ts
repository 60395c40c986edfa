/**
 * `npm run check:api`: compares the built product with the files in api/. See docs/reference/compatibility.md.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { listExports } from './exports.ts';
import { listClientFlags, listFlags } from './flags.ts';
import { checkList } from './list.ts';
import { listOutputs } from './outputs.ts';
import { staleReferencePages } from './reference/pages.ts';
import { checkReports } from './reports.ts';
import { readWorkspace } from './workspace.ts';

const USAGE = `Usage: npm run check:api [-- --update]

Compares exports, flags, routes, metrics and JSON fields with the files in api/.
--update records additions and rewrites the reports. A removal always fails: restore
the item, or delete its line in api/ on purpose. See docs/reference/compatibility.md.
`;

const root = fileURLToPath(new URL('../../..', import.meta.url));

async function check(scratch: string, update: boolean): Promise<string[]> {
  const api = (name: string): string => path.join(root, 'api', name);
  const { entryPoints, programs } = readWorkspace(root);
  const kvorum = programs.get('kvorum');
  if (kvorum === undefined) return ['removed: the program kvorum'];
  const flags = [...programs].flatMap(([name, script]) => [...listFlags(name, { script, cwd: scratch })]);
  const problems = [
    ...checkList(api('flags.txt'), [...flags, ...listClientFlags()], update),
    ...checkList(api('outputs.txt'), await listOutputs({ script: kvorum, cwd: scratch }), update),
    ...checkList(api('exports.txt'), listExports(entryPoints), update),
    ...staleReferencePages(root).map(({ file }) => `out of date: ${file}; run "npm run docs"`),
  ];
  const stale = checkReports(entryPoints, { directory: api('reports'), scratch, update });
  return update ? problems : [...problems, ...stale.map((name) => `out of date: api/reports/${name}`)];
}

async function main(args: readonly string[]): Promise<number> {
  if (args.some((arg) => arg !== '--update')) {
    process.stdout.write(USAGE);
    return args.includes('--help') ? 0 : 1;
  }
  const scratch = mkdtempSync(path.join(tmpdir(), 'kvorum-api-'));
  try {
    const problems = await check(scratch, args.includes('--update'));
    if (problems.length === 0) process.stdout.write('the public interface matches api/\n');
    else process.stderr.write(`${problems.join('\n')}\n\n${USAGE}`);
    return problems.length === 0 ? 0 : 1;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

process.exitCode = await main(process.argv.slice(2));
