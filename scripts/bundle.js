/** The second step of the build, after tsc. */
import { readFileSync } from 'node:fs';
import { bundleAll } from './bundle/all.js';
import { unlessUpToDate } from './bundle/stamp.js';

await unlessUpToDate(() => bundleAll((file) => readFileSync(file, 'utf8')));
