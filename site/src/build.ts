/** `npm run site`: builds the manual, the library reference and the playground into one static site. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { foldersIn, ICON, REPOSITORY } from './folders.ts';
import { renderSite } from './render.ts';

const USAGE = `Usage: npm run site [-- --base /PATH/]

--base is the path below which a web server will serve the site (default: /).`;

const folders = foldersIn();

function baseOfArguments(): string {
  const { values } = parseArgs({ options: { base: { type: 'string', default: '/' }, help: { type: 'boolean' } } });
  if (values.help === true) {
    process.stdout.write(`${USAGE}\n`);
    process.exit(0);
  }
  const base = path.posix.join('/', values.base, '/');
  if (!/^[\w./~-]+$/.test(base)) throw new Error(`--base must be a path such as /kvorum/.\n\n${USAGE}`);
  return base;
}

function runNode(...args: string[]): void {
  execFileSync(process.execPath, args, { cwd: REPOSITORY, stdio: 'inherit' });
}

/** Uses the options of `npm run docs`, and adds the icon and a link back to the manual. */
function writeLibraryReference(base: string): void {
  const options = {
    extends: path.join(REPOSITORY, 'scripts/api/typedoc.json'),
    out: path.join(folders.assets, 'library'),
    favicon: ICON,
    navigationLinks: { Manual: base },
  };
  const file = path.join(folders.pages, 'typedoc.json');
  writeFileSync(file, JSON.stringify(options));
  runNode('node_modules/typedoc/bin/typedoc', '--options', file);
}

function writePlayground(): void {
  runNode('packages/kvorum/bin/kvorum.js', 'playground', '--out', path.join(folders.assets, 'playground.html'));
}

try {
  const base = baseOfArguments();
  rmSync(folders.pages, { recursive: true, force: true });
  mkdirSync(folders.assets, { recursive: true });
  writeLibraryReference(base);
  writePlayground();
  renderSite(REPOSITORY, folders, base);
  process.stdout.write(`The site is in ${path.relative(REPOSITORY, folders.html)}. "npm run site:serve" serves it.\n`);
} catch (error) {
  process.stderr.write(`error: ${(error as Error).message}\n`);
  process.exitCode = 1;
}
