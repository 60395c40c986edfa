/** The site: `npm run site` builds it below a base path, `site:serve` serves it, and Chromium reads and searches it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { describePage, launchChromium } from '@kvorum/test-support/browser/chromium';
import { read, root, run } from './project.ts';

const BASE = '/some/path/';
const LAPTOP = { width: 1366, height: 768 };
const PHONE = { width: 390, height: 664 };
const SCRIPTS = path.join(root, 'site/dist/scripts');

describePage('the site', () => {
  let server: ReturnType<typeof spawn>;
  let browser: Browser;
  let url: string;

  beforeAll(async () => {
    await run(root, 'npm', ['run', 'site', '--', '--base', BASE]);
    server = spawn(process.execPath, [path.join(SCRIPTS, 'serve.js')]);
    [url] = /http:\/\/127\.0\.0\.1:\d+\S+/.exec(String(await once(server.stdout, 'data')));
    browser = await launchChromium();
  });
  afterAll(async () => {
    server?.kill();
    await browser?.close();
  });

  /** The test fails if the page raises an error, misses a file, or asks for anything outside the site. */
  async function open(file: string, viewport = LAPTOP): Promise<Page> {
    const page = await browser.newPage();
    const faults: string[] = [];
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => faults.push(String(error)));
    page.on('request', (request) => {
      if (!request.url().startsWith(url) && !/^(data|blob):/.test(request.url())) faults.push(request.url());
    });
    page.on('response', (response) => {
      if (response.status() >= 400) faults.push(`${response.status()} ${response.url()}`);
    });
    onTestFinished(async () => {
      await page.close();
      expect(faults).toEqual([]);
    });
    await page.setViewport(viewport);
    await page.goto(url + file, { waitUntil: 'networkidle0' });
    return page;
  }

  const texts = (page: Page, selector: string): Promise<string[]> =>
    page.$$eval(selector, (all) => all.map((each) => each.textContent.trim()));

  it('has the README as its front page, and the sections of the index as its sidebar', async () => {
    const page = await open('');
    expect(await texts(page, '.vp-doc h1')).toEqual([expect.stringMatching(/^Kvorum/)]);
    expect(await page.$$eval('.vp-doc img', (all) => all.map((each) => each.naturalWidth > 0))).toContain(true);
    const sections = [...read(root, 'docs/README.md').matchAll(/^## (.*)\n[^#]*?^- /gm)].map(([, title]) => title);
    expect(await texts(page, '.VPSidebar h2')).toEqual(sections);
  });

  it.each([LAPTOP, PHONE])('finds a page by its words, at a width of $width px', async (viewport) => {
    const page = await open('', viewport);
    await page.click('#local-search button');
    await page.locator('#localsearch-input').fill('fencing token');
    await page.waitForSelector('.result .excerpt');
    await page.locator(`.VPLocalSearchBox a.result[href^="${BASE}docs/guide/locks.html"]`).click();
    await expect.poll(() => texts(page, '.vp-doc h1')).toEqual([expect.stringContaining('Locks')]);
  });

  describe('finds the entry of a name first', () => {
    const rowsOf = (page: string): string[] =>
      [
        ...read(root, `docs/reference/${page}.md`)
          .split('\n## ')[0]
          .matchAll(/^\| `(.+?)`/gm),
      ].map(([, name]) => name);
    const flags = () => [
      ...new Set(read(root, 'docs/reference/flags.md').match(/(?<=^ +(?:-\w, )?)--[a-z-]+(?= |$)/gm)),
    ];

    it.each([
      ['errors', () => rowsOf('errors')],
      ['metrics', () => rowsOf('metrics')],
      ['log-events', () => rowsOf('log-events')],
      ['flags', flags],
    ])('for all %s', { timeout: 300_000 }, async (reference, namesOf) => {
      const page = await open('');
      // The excerpts take most of the time of a search.
      await page.evaluate(`localStorage.setItem('vitepress:local-search-detailed-list', 'false')`);
      await page.click('#local-search button');
      const first = () => page.$eval('a.result', (result) => result.getAttribute('href'));
      expect(namesOf().length).toBeGreaterThan(30);
      for (const name of namesOf()) {
        await page.locator('#localsearch-input').waitHandle();
        await page.$eval('#localsearch-input', (input) => input.select());
        await page.keyboard.sendCharacter(name);
        const command = reference === 'flags' ? 'kvorum(-[a-z]+)+' : '';
        const entry = new RegExp(`^${BASE}docs/reference/${reference}.html#entry-${command}${name}$`);
        await expect.poll(first, { interval: 20, timeout: 10_000, message: name }).toMatch(entry);
      }
    });
  });

  it('scrolls to the entry that a search has found', async () => {
    const page = await open('', PHONE);
    await page.click('#local-search button');
    await page.locator('#localsearch-input').fill('split.no-space');
    await page.locator('a.result[href$="#entry-split.no-space"]').click();
    const row = await page.waitForSelector('.VPDoc tr[id="entry-split.no-space"]');
    await expect.poll(() => row.$eval('td', (cell) => cell.getBoundingClientRect().bottom)).toBeLessThan(PHONE.height);
  });

  it('shows no anchor as text, and keeps those that released alert rules link to', () => {
    const html = path.join(root, 'site/dist/html');
    const pages = readdirSync(html, { recursive: true }).filter((file) => file.endsWith('.html'));
    expect(pages.filter((file) => read(html, file).includes('&lt;a id='))).toEqual([]);
    expect(read(html, 'docs/operations/monitoring.html')).toContain('<a id="kvorumnodedown"></a>');
  });

  it('leads to the library reference and back, and to the playground', async () => {
    const page = await open('');
    const follow = (selector: string) => Promise.all([page.waitForNavigation(), page.click(selector)]);
    await follow('.VPNavBarMenu ::-p-text(Library)');
    expect(await page.title()).toBe('Kvorum library');
    await follow('#tsd-toolbar-links ::-p-text(Manual)');
    await follow('.VPNavBarMenu ::-p-text(Playground)');
    await page.waitForSelector('.verdict ::-p-text(Linearizable)');
  });

  it.each(['', 'docs/reference/flags.html', 'docs/benchmarks.html', 'CONTRIBUTING.html'])(
    'fits the page "%s" on a phone',
    async (file) => {
      const page = await open(file, PHONE);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(PHONE.width);
    },
  );

  it('opens a linked source file as text', async () => {
    const page = await open('docs/internals/architecture.html');
    const link = await page.$eval('.vp-doc a[href$=".ts.txt"]', ({ href }) => href);
    expect(await (await fetch(link)).text()).toBe(read(root, link.slice(`${url}source/`.length, -'.txt'.length)));
  });

  it('serves nothing outside the site', async () => {
    for (const file of ['..%2Fbase.txt', '../index.html', '%zz', 'missing.html'])
      expect((await fetch(url + file)).status, file).toBe(404);
  });

  describe('of another repository', () => {
    /** Builds a site from these files, and returns a reader of its pages. */
    async function build(files: Record<string, string>): Promise<(page: string) => string> {
      const { foldersIn } = await import(path.join(SCRIPTS, 'folders.js'));
      const { renderSite } = await import(path.join(SCRIPTS, 'render.js'));
      const repository = mkdtempSync(path.join(tmpdir(), 'kvorum-site-'));
      const output = mkdtempSync(path.join(root, 'site/dist/test-'));
      onTestFinished(() => [repository, output].forEach((folder) => rmSync(folder, { recursive: true })));
      const folders = foldersIn(output);
      const write = (folder: string, file: string, text: string): void => {
        mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
        writeFileSync(path.join(folder, file), text);
      };
      const all = { 'CHANGELOG.md': '# Changes', 'docs/README.md': '# Manual', ...files };
      for (const [file, text] of Object.entries(all)) write(repository, file, text);
      for (const file of ['library/index.html', 'playground.html']) write(folders.assets, file, '');
      renderSite(repository, folders, '/');
      return (page) => readFileSync(path.join(folders.html, page), 'utf8');
    }

    it("keeps text as text, has GitHub's anchors, and shows linked source files", async () => {
      const pageOf = await build({
        'README.md': [
          '<!-- a comment -->',
          '# Title',
          'Plain <x> and {{ a.b }}, code `<y> {{ c.d }} [no](link.md)`, and a set {e}',
          '## 0.7: `--flag`, A & B',
          '## Twice',
          '## Twice',
          '[script](.ci/run), [folder](src/), [anchor](#07---flag-a--b), [second](#twice-1)',
        ].join('\n\n'),
        '.ci/run': 'echo "```" {{ f.g }} [no](link.md)',
        'src/a.ts': 'export const a = 1;',
      });
      expect(pageOf('index.html')).toContain(
        'Plain &lt;x&gt; and {{ a.b }}, code <code>&lt;y&gt; {{ c.d }} [no](link.md)</code>, and a set {e}',
      );
      expect(pageOf('index.html')).not.toContain('a comment');
      expect(pageOf('source/_ci/run.txt')).toContain('{{ f.g }} [no](link.md)');
      expect(pageOf('source/src/a.ts.txt')).toContain('export');
    });

    it('fails for each dead link', async () => {
      const building = build({
        'README.md': '# Title\n\n[page](gone.md), [anchor](CHANGELOG.md#gone), [source](gone.ts)',
        'docs/README.md': '# Manual\n\n## Guide\n\n- [Lost](lost.md): a line',
      });
      for (const link of ['/gone.html', '/CHANGELOG.html#gone', '/source/gone.ts.txt', '/docs/lost.html'])
        await expect(building).rejects.toThrow(`/index.html: ${link}`);
    });
  });
});
