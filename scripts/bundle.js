/** The second step of the build, after tsc. */
import { bundleAll } from './bundle/all.js';
import { unlessUpToDate } from './bundle/up-to-date.js';

await unlessUpToDate(async () => {
  process.stderr.write('Building Kvorum: bundling the program, the library and the pages ...\n');
  await bundleAll();
});
