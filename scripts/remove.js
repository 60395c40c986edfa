/** `rm -rf` for every shell: `node scripts/remove.js PATH...`. */
import { rmSync } from 'node:fs';

for (const target of process.argv.slice(2)) rmSync(target, { recursive: true, force: true });
