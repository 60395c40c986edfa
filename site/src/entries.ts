/**
 * The entries of the reference: each error code, metric, log event and flag. An entry is a table row or a line of a
 * help text. It gets an anchor on its page, and a section of its own in the search index. The input is rendered HTML.
 */

/** The first section of each of these pages has a table with one row for each name. */
const TABLE_PAGES = ['docs/reference/errors.md', 'docs/reference/metrics.md', 'docs/reference/log-events.md'];
const FLAGS_PAGE = 'docs/reference/flags.md';

const SECTION_START = /(?=<h[1-6] )/;
const HEADING = /^<h(?<level>\d) id="(?<id>[^"]*)"/;
const ROW = /<tr(?=>\s*<td[^>]*><code>([^<]+)<\/code><\/td>)/g;
/** A flag that is followed by a path is an example. */
const FLAG_LINE = /<span(?= class="line"><span> {2}(?:-\w, )?(--[\w-]+)(?![\w-]| \/))/g;
const ENTRY = /id="(?<id>entry-[^"]*)" data-name="(?<name>[^"]*)"[^>]*>(?<text>[^]*?)(?:<\/tr>|<\/span><\/span>)/g;

/** `page` is the path of the Markdown file. A flag has one entry for each command that describes it. */
export function anchorEntries(html: string, page: string): string {
  const anchored = (tag: string, id: string, name: string): string => `${tag} id="entry-${id}" data-name="${name}"`;
  return mapSections(html, (section, level, id) => {
    if (page === FLAGS_PAGE)
      return section.replaceAll(FLAG_LINE, (tag, flag: string) => anchored(tag, id + flag, flag));
    if (level > 1 || !TABLE_PAGES.includes(page)) return section;
    return section.replaceAll(ROW, (tag, name: string) => anchored(tag, name, name));
  });
}

/** VitePress indexes a page by its headings, so each entry becomes a subsection. Only the index sees this HTML. */
export function withEntrySections(html: string): string {
  return mapSections(html, (section, level) => {
    const subsections = [...section.matchAll(ENTRY)].map(
      ([, id, name, text]) => `<h${level + 1}>${name}<a href="#${id}"></a></h${level + 1}>\n${text}\n`,
    );
    return section + subsections.join('');
  });
}

function mapSections(html: string, change: (section: string, level: number, id: string) => string): string {
  const sections = html.split(SECTION_START).map((section) => {
    const { level, id } = HEADING.exec(section)?.groups ?? {};
    return id === undefined ? section : change(section, Number(level), id);
  });
  return sections.join('');
}
