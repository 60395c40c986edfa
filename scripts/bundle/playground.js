/**
 * Builds the playground as one compressed HTML file, whose content security policy allows no request. Its worker is
 * a string in its script.
 */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { build } from 'rolldown';
import { compress } from './compact.js';
import { licensesOf } from './licenses.js';
import { fromRoot } from './write-bundle.js';

const SOURCE = 'simulations/src/playground/page';
const DASHBOARD = 'packages/dashboard/src/app';

/** Returns the chunks of both scripts. */
export async function bundlePlayground(file) {
  const worker = await bundle('worker.ts', {});
  const { version } = JSON.parse(read('packages/kvorum/package.json'));
  const main = await bundle('main.tsx', {
    WORKER_SOURCE: JSON.stringify(worker.code),
    RELEASE: JSON.stringify(version),
  });
  // Inside a script element, these two would end it or hide its end.
  const script = main.code.replaceAll(/<(?=\/script|!--)/gi, '\\x3c');
  const style = [`${DASHBOARD}/base.css`, `${SOURCE}/playground.css`, `${SOURCE}/small-screens.css`].map(read).join('');
  const policy = `default-src 'none'; script-src ${hashOf(script)}; style-src ${hashOf(style)}; worker-src blob:; img-src data:`;
  const html = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="content-security-policy" content="${policy}">
<title>Kvorum playground</title>
<link rel="icon" href="data:image/svg+xml,${encodeURIComponent(read(`${DASHBOARD}/icon.svg`))}">
<style>${style}</style>
</head>
<body>
<noscript>The playground needs JavaScript.</noscript>
<script>${script}</script>
</body>
</html>
<!--
${read('LICENSE')}
${licensesOf([worker, main]).replaceAll('--', '- ')}
-->
`;
  writeFileSync(file, compress(html));
  return [worker, main];
}

async function bundle(entry, define) {
  const { output } = await build({
    input: fromRoot(`${SOURCE}/${entry}`),
    platform: 'browser',
    // The report package also has modules that need Node.js, which the page does not use.
    external: /^node:/,
    treeshake: { moduleSideEffects: false },
    resolve: { conditionNames: ['kvorum-source', 'browser', 'import', 'default'] },
    transform: { target: 'es2023', define: { ...define, 'import.meta': '{}' } },
    checks: { pluginTimings: false },
    output: { format: 'iife', minify: true, codeSplitting: false },
    write: false,
  });
  const [chunk] = output;
  if (chunk.imports.length > 0)
    throw new Error(`the playground's ${entry} needs ${chunk.imports}, which a browser lacks`);
  return chunk;
}

function read(file) {
  return readFileSync(fromRoot(file), 'utf8');
}

function hashOf(text) {
  return `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
}
