/** Derives the sidebar from docs/README.md: a section for each `##` heading, and an entry for each item of its list. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { urlOf } from './pages.ts';

export interface Section {
  readonly text: string;
  readonly collapsed: boolean;
  readonly items: { readonly text: string; readonly link: string }[];
}

/** The first link of a list item. */
const ITEM = /^[-*] .*?\[(.+?)\]\(([^)\s]+)\)/gm;

export function sidebarOf(repository: string): Section[] {
  const [, ...parts] = readFileSync(path.join(repository, 'docs/README.md'), 'utf8').split(/^## /m);
  const sections = parts.map((part) => ({
    text: htmlOf(part.split('\n')[0] ?? ''),
    collapsed: false,
    items: [...part.matchAll(ITEM)].map(([, title = '', link = '']) => ({
      text: htmlOf(title),
      link: urlOf(repository, 'docs', link),
    })),
  }));
  return sections.filter(({ items }) => items.length > 0);
}

/** VitePress inserts the sidebar's texts as HTML. */
function htmlOf(title: string): string {
  return title.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
