/**
 * The options of the site's search. A name such as `not-leader`, `--data-dir` or `peer.back` is one term, and its entry
 * in the reference is the first result.
 *
 * VitePress sends the functions below `miniSearch` to the browser as source text, so they can use nothing outside them.
 */
import { withEntrySections } from './entries.ts';

interface Page {
  readonly frontmatter?: { readonly search?: unknown };
}

export const SEARCH_OPTIONS = {
  detailedView: true,
  _render(text: string, page: Page, markdown: { render: (text: string, page: Page) => string }): string {
    const html = markdown.render(text, page);
    return page.frontmatter?.search === false ? '' : withEntrySections(html);
  },
  miniSearch: {
    options: {
      // The index has each name from each of its words on, so that "dir" and "data-dir" also find "--data-dir".
      tokenize: (text: string): string[] =>
        [...text.matchAll(/(?<![\p{L}\p{N}])(?=((?:--)?[\p{L}\p{N}]+(?:[-_.][\p{L}\p{N}]+)*))/gu)].map(
          ([, term = '']) => term,
        ),
    },
    searchOptions: {
      tokenize: (query: string): string[] => query.match(/(?:--)?[\p{L}\p{N}]+(?:[-_.][\p{L}\p{N}]+)*/gu) ?? [],
      boostDocument: (id: string, term: string, fields?: Record<string, unknown>): number => {
        if (id.includes('#entry-')) return fields?.['title'] === term ? 20 : 0.3;
        // The changelog mentions every feature, but the feature's own page is the better result.
        return id.includes('/CHANGELOG.') ? 0.3 : 1;
      },
    },
  },
};
