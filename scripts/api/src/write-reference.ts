/**
 * `npm run docs`: rewrites the generated pages in docs/reference.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { staleReferencePages } from './reference/pages.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

for (const { file, text } of staleReferencePages(root)) {
  writeFileSync(path.join(root, file), text);
  process.stdout.write(`wrote ${file}\n`);
}
