/** What the receiver of a link sees, and the size of the pictures on a phone, in Chromium. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { describePage, launchChromium } from '@kvorum/test-support/browser/chromium';
import { FREE_PLAY, lessons } from '../../src/playground/lessons.ts';
import { writeLink } from '../../src/playground/link.ts';
import { RELEASE } from '../../src/playground/release.ts';

const PROGRAM = fileURLToPath(new URL('../../../packages/kvorum/bin/kvorum.js', import.meta.url));
const LONG = { timeout: 180_000 };
const PHONES = [
  { width: 390, height: 844 },
  { width: 844, height: 390 },
];
const PICTURE_WIDTH_MIN = 300;

describePage('the playground', () => {
  let folder, file, browser;
  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'kvorum-playground-'));
    file = path.join(folder, 'page.html');
    execFileSync(process.execPath, [PROGRAM, 'playground', '--out', file]);
    browser = await launchChromium();
  }, LONG.timeout);
  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true });
  });

  const urlOf = (run) => `${pathToFileURL(file)}#${writeLink(run, RELEASE)}`;
  const settled = (page) => page.waitForSelector('main[aria-busy=false] .pane');
  const texts = (page, selector) => page.$$eval(selector, (all) => all.map((each) => each.textContent));

  async function open(url) {
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    await page.setViewport({ width: 1280, height: 800 });
    await page.goto(url);
    await settled(page);
    return page;
  }

  async function expectUsableOnPhones(page, controls) {
    for (const phone of PHONES) {
      await page.setViewport(phone);
      const where = `${await texts(page, '.clock')} at ${phone.width} px`;
      const outside = await page.$$eval(`.stage, .verdict, ${controls}`, (all) =>
        all.flatMap((each) => {
          const { width, right, bottom } = each.getBoundingClientRect();
          const { innerWidth, innerHeight } = each.ownerDocument.defaultView;
          return width > 0 && right <= innerWidth && bottom <= innerHeight ? [] : each.outerHTML.slice(0, 80);
        }),
      );
      expect.soft(outside, where).toEqual([]);
      // A low element shrinks its drawing, so the element's own width says too little.
      const widths = await page.$$eval('.stage', (all) =>
        all.map((each) => each.viewBox.baseVal.width * each.getScreenCTM().a),
      );
      expect.soft(Math.min(...widths), where).toBeGreaterThan(PICTURE_WIDTH_MIN);
      expect.soft(await page.evaluate('document.documentElement.scrollWidth'), where).toBe(phone.width);
    }
  }

  it("shows the receiver of a link the sender's key and inspected message", LONG, async () => {
    const sender = await open(urlOf({ ...lessons[0].run, beside: 'raft', atMs: 1005 }));
    await sender.select('[name=Key]', '2');
    await settled(sender);
    await sender.select('.pane:last-child [name=Inspect]', '1');
    await settled(sender);
    await sender.click('button::-p-text(Share)');
    const fragment = await sender.$eval('[name=link]', ({ value }) => value);
    expect(await sender.evaluate('location.hash')).toBe(fragment);
    const sent = await texts(sender, '.pane');

    const receiver = await open(pathToFileURL(file) + fragment);
    expect(await texts(receiver, '[name=Key] :checked')).toEqual(['z']);
    expect(await texts(receiver, '.pane')).toEqual(sent);
    expect(sent).toEqual([expect.stringContaining('z (shown)'), expect.stringContaining(', sent at ')]);
  });

  it('recognizes a lesson in a link with another key, and starts each lesson with x', LONG, async () => {
    const page = await open(urlOf({ ...lessons[0].run, view: { key: 'y', inspected: [null, null] } }));
    expect(await texts(page, '#lesson, [name=Key] :checked')).toEqual([expect.stringContaining('1 of 5'), 'y']);
    await page.click('::-p-text(Restart lesson)');
    await settled(page);
    expect(await texts(page, '[name=Key] :checked')).toEqual(['x']);
  });

  it('refuses a link whose key is markup', LONG, async () => {
    const page = await open(urlOf({ ...FREE_PLAY, view: { key: '<img src=x>', inspected: [null, null] } }));
    expect(await texts(page, '[role=alert], img')).toEqual([expect.stringContaining('its key is invalid')]);
  });

  it.each(lessons)('fits each note of lesson $id and its pictures on a phone', LONG, async ({ run, notes }) => {
    const page = await open(urlOf(run));
    for (const index of notes.keys()) {
      if (index > 0) await page.click('::-p-text(Skip ahead)').then(() => settled(page));
      await expectUsableOnPhones(page, '.lesson, .lesson button, .play, [name=Lesson], [type=range]');
    }
  });

  it.each([undefined, 'raft'])('fits free play on a phone, beside %s', LONG, async (beside) => {
    const page = await open(urlOf({ ...FREE_PLAY, beside }));
    await expectUsableOnPhones(page, '[name=Lesson], .toolbar :is(button, select, input)');
  });
});
