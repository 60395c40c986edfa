/**
 * Builds a page for the browser: the dashboard's index.html with one script and one style sheet. Assets get the hash of
 * their content in their name, and every file is also stored compressed, so that a node only has to copy bytes.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { build } from 'rolldown';
import { licensesOf } from './licenses.js';
import { fromRoot } from './write-bundle.js';

const APP = fromRoot('packages/dashboard/src/app');

/** By package: the folder with its main.tsx and style sheets, and the directory of the built page. */
export const PAGES = {
  dashboard: { source: APP, directory: fromRoot('packages/dashboard/dist/bundle/ui') },
  local: { source: fromRoot('packages/local/src/panel'), directory: fromRoot('packages/local/dist/bundle/local-ui') },
};

/** Returns the chunks of its script. */
export async function bundlePage({ source, directory }) {
  const { output: chunks } = await build({
    input: path.join(source, 'main.tsx'),
    platform: 'browser',
    resolve: { conditionNames: ['kvorum-source', 'browser', 'import', 'default'] },
    transform: { target: 'es2022' },
    output: { minify: true, codeSplitting: false },
    write: false,
  });
  const assets = {
    'main.js': chunks[0].code,
    'main.css': styleSheets(source).map(read).join('\n'),
    'icon.svg': read(path.join(APP, 'icon.svg')),
  };

  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  let html = read(path.join(APP, 'index.html'));
  for (const [name, text] of Object.entries(assets)) {
    const hashed = name.replace('.', `-${createHash('sha256').update(text).digest('hex').slice(0, 12)}.`);
    html = html.replace(`"${name}"`, `"${hashed}"`);
    writeCompressed(path.join(directory, hashed), text);
  }
  writeCompressed(path.join(directory, 'index.html'), html);
  writeFileSync(path.join(directory, 'licenses.txt'), licensesOf(chunks));
  return chunks;
}

/** uPlot's, then the app's, then the page's own. Those of one folder are in alphabetical order. */
function styleSheets(source) {
  const own = [...new Set([APP, source])].flatMap((folder) =>
    readdirSync(folder, { recursive: true })
      .filter((name) => name.endsWith('.css'))
      .sort()
      .map((name) => path.join(folder, name)),
  );
  return [createRequire(`${APP}/`).resolve('uplot/dist/uPlot.min.css'), ...own];
}

function read(file) {
  return readFileSync(file, 'utf8');
}

function writeCompressed(file, text) {
  writeFileSync(file, text);
  writeFileSync(`${file}.gz`, gzipSync(text, { level: 9 }));
  writeFileSync(`${file}.br`, brotliCompressSync(text));
}
