/**
 * Bundles `kvorum simulate`, `lab`, `levels` and `playground`, their worker process, and the scripts of the report
 * page.
 */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { sourceNow } from '../../simulations/dist/cli/source.js';
import { fromRoot, relocate, writeBundle } from './write-bundle.js';

export function bundleSimulations(dir) {
  const page = fromRoot('packages/report/dist/page');
  cpSync(page, path.join(dir, 'page'), { recursive: true, filter: (file) => file === page || file.endsWith('.js') });
  return writeBundle(
    {
      input: {
        simulate: fromRoot('simulations/dist/main.js'),
        lab: fromRoot('simulations/dist/lab/main.js'),
        levels: fromRoot('simulations/dist/lab/levels/main.js'),
        playground: fromRoot('simulations/dist/playground/main.js'),
        worker: fromRoot('simulations/dist/cli/worker.js'),
      },
      transform: { define: { BUNDLED_SOURCE: JSON.stringify(sourceNow()) } },
      plugins: [relocate('../dist/page/', './page/')],
    },
    { dir, format: 'esm' },
  );
}
