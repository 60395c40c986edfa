/** Builds only the browser pages of the named packages, from source: `node scripts/bundle-pages.js dashboard`. */
import { bundlePage, PAGES } from './bundle/page.js';

for (const name of process.argv.slice(2)) await bundlePage(PAGES[name]);
