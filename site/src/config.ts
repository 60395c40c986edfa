/**
 * The configuration of VitePress. It imports only types from VitePress and calls nothing through them, so that the
 * root's linters accept this file where the site's packages are not installed.
 */
import type { DefaultTheme, UserConfig } from 'vitepress';
import { anchorEntries } from './entries.ts';
import { SEARCH_OPTIONS } from './search.ts';
import type { Section } from './sidebar.ts';

export interface Settings {
  /** Begins and ends with a slash. */
  readonly base: string;
  readonly sidebar: Section[];
  readonly outDir: string;
}

/** The part of markdown-it that this file uses. */
interface Markdown {
  render: (text: string, environment?: { relativePath?: string }) => string;
  disable: (rules: string[]) => unknown;
  inline: { ruler: { push: (name: string, rule: (state: InlineState, isSilent: boolean) => boolean) => void } };
}

interface InlineState {
  readonly src: string;
  pos: number;
  push: (type: string, tag: string, nesting: 0) => { content: string };
}

export function configOf({ base, sidebar, outDir }: Settings): UserConfig<DefaultTheme.Config> {
  return {
    title: 'Kvorum',
    description: 'A partitioned, replicated, linearizable key-value store',
    base,
    outDir,
    head: [
      ['link', { rel: 'icon', href: `${base}icon.svg` }],
      ['link', { rel: 'stylesheet', href: `${base}style.css` }],
    ],
    // dead-links.ts checks the links instead, because VitePress checks neither anchors nor the sidebar.
    ignoreDeadLinks: true,
    metaChunk: true,
    markdown: {
      html: false,
      attrs: { disable: true },
      anchor: { slugify: anchorOf },
      config: (markdown: Markdown) => {
        keepTextLiteral(markdown);
        allowAnchors(markdown);
        addEntryAnchors(markdown);
      },
      // The highlighter has no grammar for HAProxy.
      languageAlias: { haproxy: 'ini' },
    },
    vite: { build: { chunkSizeWarningLimit: 2000 } },
    themeConfig: {
      logo: '/icon.svg',
      // A link with a target bypasses the router, which knows only the pages that VitePress has rendered.
      nav: [
        { text: 'Manual', link: '/docs/', activeMatch: '^/docs/' },
        { text: 'Library', link: '/library/index.html', target: '_self' },
        { text: 'Playground', link: '/playground.html', target: '_self' },
        { text: 'Changelog', link: '/CHANGELOG.html' },
      ],
      sidebar,
      outline: [2, 3],
      search: { provider: 'local', options: SEARCH_OPTIONS },
    },
  };
}

/** The anchor that GitHub generates for a heading. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{M}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

/** Turns off the syntax that GitHub lacks: `<<< file`, `[[toc]]`, and the double braces that Vue would evaluate. */
function keepTextLiteral(markdown: Markdown): void {
  markdown.disable(['snippet', 'toc']);
  const render = markdown.render.bind(markdown);
  markdown.render = (text, environment) => render(text, environment).replaceAll('{{', '&#123;&#123;');
}

/** An empty anchor is the only HTML that a page may contain. Any other tag stays text. */
function allowAnchors(markdown: Markdown): void {
  markdown.inline.ruler.push('empty-anchor', (state, isSilent) => {
    const [anchor] = /^<a id="[\w-]+"><\/a>/.exec(state.src.slice(state.pos)) ?? [];
    if (anchor === undefined) return false;
    if (!isSilent) state.push('html_inline', '', 0).content = anchor;
    state.pos += anchor.length;
    return true;
  });
}

function addEntryAnchors(markdown: Markdown): void {
  const render = markdown.render.bind(markdown);
  markdown.render = (text, environment) => anchorEntries(render(text, environment), environment?.relativePath ?? '');
}
