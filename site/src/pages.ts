/**
 * Collects the files of the site: the manual, and every file of the repository that a collected page links to. A linked
 * source file is copied as plain text and a linked folder becomes a list, so the site needs no public repository.
 * Highlighting the hundreds of source files would make the build several times as long.
 *
 * A link to a missing file is rewritten like any other, and dead-links.ts reports it.
 */
import { isUtf8 } from 'node:buffer';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const ROOT_PAGES = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md'];
const GENERATED = new Set(['node_modules', 'dist']);
const IMAGE = /\.(?:png|jpe?g|gif|webp|svg)$/;

/** Code comes first, because what looks like a comment or a link inside code is neither. */
const SYNTAX = new RegExp(
  [
    /^[ >]*(?<fence>`{3,}|~{3,})[^]*?^[ >]*\k<fence>/,
    /(?<ticks>`+)(?:.|\n(?!\n))*?(?<!`)\k<ticks>(?!`)/,
    /(?<comment><!--[^]*?-->)/,
    /(?<=\]\(|^\[[^\]\n]+\]: )(?<link>[^)\s]+)/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gm',
);

/** Contents by path. All paths in this file are relative, with forward slashes. */
export type Files = Map<string, string | Buffer>;

export function collectFiles(repository: string): Files {
  const files: Files = new Map();
  // The loop also visits the paths that are added to the set while it runs.
  const wanted = new Set([...ROOT_PAGES, ...manualOf(repository)]);
  const addPage = (file: string, folder: string, markdown: string): void => {
    const page = rewriteLinks(markdown, (link) => {
      wanted.add(targetOf(folder, link));
      return urlOf(repository, folder, link);
    });
    files.set(sitePathOf(repository, file), page);
  };
  for (const file of wanted) {
    const absolute = path.join(repository, file);
    if (file.startsWith('../') || !existsSync(absolute)) continue;
    if (isFolder(absolute)) addPage(file, file, folderPage(file, absolute));
    else if (file.endsWith('.md')) addPage(file, path.posix.dirname(file), readFileSync(absolute, 'utf8'));
    else files.set(`public/${sitePathOf(repository, file)}`, copyOf(absolute));
  }
  return files;
}

export function writeFiles(folder: string, files: Files): void {
  for (const [file, content] of files) {
    const absolute = path.join(folder, file);
    mkdirSync(path.dirname(absolute), { recursive: true });
    writeFileSync(absolute, content);
  }
}

/** Translates a link of a page in the repository's `folder` into a link from the site's root. */
export function urlOf(repository: string, folder: string, link: string): string {
  if (!isToFile(link)) return link;
  const target = targetOf(folder, link);
  const url = encodeURI(`/${sitePathOf(repository, target)}`);
  const [, anchor] = link.split('#');
  return anchor !== undefined && target.endsWith('.md') ? `${url}#${anchor}` : url;
}

function isToFile(link: string): boolean {
  return !/^(?:[a-z][a-z+.-]*:|\/\/|#)/i.test(link);
}

function targetOf(folder: string, link: string): string {
  const [relative = ''] = link.split('#');
  return path.posix.join(folder, decodeURI(relative)).replace(/\/$/, '');
}

function sitePathOf(repository: string, file: string): string {
  // VitePress and many web servers skip names that begin with a dot.
  const visible = file.replaceAll(/(?<=^|\/)\./g, '_');
  if (isFolder(path.join(repository, file))) return `source/${visible}/index.md`;
  if (file.endsWith('.md')) return visible.replace(/(?<=^|\/)README\.md$/, 'index.md');
  return IMAGE.test(file) ? visible : `source/${visible}.txt`;
}

function isFolder(absolute: string): boolean {
  return statSync(absolute, { throwIfNoEntry: false })?.isDirectory() === true;
}

function manualOf(repository: string): string[] {
  return readdirSync(path.join(repository, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.md'))
    .map((file) => `docs/${file.replaceAll(path.sep, '/')}`);
}

/** The byte order mark makes a browser read a text as UTF-8, even if the web server names no encoding. */
function copyOf(absolute: string): Buffer {
  const content = readFileSync(absolute);
  return IMAGE.test(absolute) || !isUtf8(content) ? content : Buffer.concat([Buffer.from('\uFEFF'), content]);
}

/** Links the folder's files but only names its subfolders, so that one link cannot bring the whole repository in. */
function folderPage(folder: string, absolute: string): string {
  const items = readdirSync(absolute, { withFileTypes: true })
    .filter(({ name }) => !GENERATED.has(name))
    .map((entry) => (entry.isDirectory() ? `- \`${entry.name}/\`` : `- [\`${entry.name}\`](${encodeURI(entry.name)})`));
  return ['---', 'search: false', 'next: false', '---', `# ${folder}/`, ...items].join('\n');
}

/** Rewrites the links to other files. Also removes HTML comments, which the site would show as text. */
function rewriteLinks(markdown: string, rewrite: (link: string) => string): string {
  return markdown.replaceAll(SYNTAX, (text: string, ...rest: unknown[]) => {
    const { comment, link } = rest.at(-1) as { comment?: string; link?: string };
    if (comment !== undefined) return '';
    return link !== undefined && isToFile(link) ? rewrite(link) : text;
  });
}
