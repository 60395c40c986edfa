/** The release that a link names. */
import { readFileSync } from 'node:fs';

/** The same path from `src`, from `dist` and from the bundle. */
const MANIFEST = new URL('../../package.json', import.meta.url);

export const RELEASE = (JSON.parse(readFileSync(MANIFEST, 'utf8')) as { version: string }).version;
