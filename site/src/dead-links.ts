/** Finds the links and images of the finished site that lead to no file, or to no anchor of their page. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

const ORIGIN = 'http://site.invalid';

/** Returns one line for each dead link: the page, and the link's target. */
export function deadLinksOf(folder: string, base: string): string[] {
  const entries = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = new Set(entries.map((file) => base + file.replaceAll(path.sep, '/')));
  // TypeDoc checks the links of the library reference, and the playground has none.
  const pages = [...files].filter((file) => file.endsWith('.html') && !file.startsWith(`${base}library/`));
  const read = (page: string): string => readFileSync(path.join(folder, page.slice(base.length)), 'utf8');
  const anchors = new Map(pages.map((page) => [page, new Set(captures(read(page), /<[^<>]* id="([^"]*)"/g))]));

  const isDead = ({ origin, pathname, hash }: URL): boolean => {
    if (origin !== ORIGIN) return false;
    const file = decodeURIComponent(pathname).replace(/\/$/, '/index.html');
    if (!files.has(file)) return true;
    return hash !== '' && anchors.get(file)?.has(decodeURIComponent(hash.slice(1))) === false;
  };
  return pages.flatMap((page) =>
    [...new Set(captures(read(page), /<(?:a|img)\b[^<>]*? (?:href|src)="([^"]*)"/g))]
      .filter((link) => isDead(new URL(link, ORIGIN + page)))
      .map((link) => `${page}: ${link}`),
  );
}

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, capture = '']) => capture);
}
