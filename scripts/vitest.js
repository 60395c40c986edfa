/**
 * Runs Vitest with a default for one environment variable: `node scripts/vitest.js --default NAME VALUE ARGUMENTS...`.
 * Shells have no common syntax for that.
 */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const [flag, name, value] = process.argv.splice(2, 3);
if (flag !== '--default' || value === undefined)
  throw new Error('usage: node scripts/vitest.js --default NAME VALUE ARGUMENTS...');
process.env[name] ||= value;

const require = createRequire(import.meta.url);
const manifest = require.resolve('vitest/package.json');
await import(new URL(require(manifest).bin.vitest, pathToFileURL(manifest)).href);
