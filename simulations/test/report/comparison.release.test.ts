/** Two runs side by side in a browser. Needs Chromium, as page.ci.test.ts. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { writeComparison } from '@kvorum/report';
import { describePage, open, ReportBrowser } from '@kvorum/test-support/browser/chromium';
import { sampleOf } from '@kvorum/test-support/sample';
import { besideEachOther, recordFault } from '../../src/lab/side-by-side.ts';
import { leaderChange } from './sample-recordings.ts';

const evil = '</script><img src=x onerror=alert(1)>';
const runs = ['one', 'other'].map((name) => ({ name, outcome: evil, isBad: false, recording: leaderChange() }));
const opening = { fromUs: 90_000, toUs: 190_000, group: 1 };
const html = writeComparison({ title: 'Two runs', summary: evil, replay: evil, opening, runs });

const fault = 'constrained election';
const struck = ['raft', 'sequence-paxos'].map((protocol) =>
  recordFault({ protocol, fault, nodes: 5, seed: 1, replay: 'npm run lab' }),
);
const constrained = writeComparison(besideEachOther(struck, fault));

describePage('the page of two runs', () => {
  let browser: ReportBrowser | undefined;
  beforeAll(async () => {
    browser = await ReportBrowser.launch();
    // A browser starts slowly on a busy machine.
  }, 60_000);
  afterAll(() => browser?.close());

  it.each(sampleOf([1280, 1920], 2))(
    'shows Raft and Sequence Paxos at one time, beside each other, in %i pixels',
    async (width) => {
      const page = await open(browser, constrained, width);
      expect([page.complaints, page.requests]).toEqual([[], []]);
      const text = await page.text('body');
      for (const part of [
        'No progress: no write is acknowledged for 2.0 s',
        'Available: the longest write outage is',
        'AppendEntries in Raft',
      ])
        expect(text).toContain(part);
      const [left, right] = [await page.box('diagram-0'), await page.box('diagram-1')];
      expect(left.y).toBe(right.y);
      expect(left.x + left.width).toBeLessThan(right.x);
      expect(right.x + right.width).toBeLessThanOrEqual(width);
      expect(await page.ask('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
      await page.close();
    },
  );

  it('zooms both diagrams together, and plays on the space key', { tags: 'release' }, async () => {
    const page = await open(browser, html);
    expect([page.complaints, page.requests]).toEqual([[], []]);
    expect(await page.ask('document.images.length')).toBe(0);
    expect(await page.shown()).toEqual({ fromUs: opening.fromUs, toUs: opening.toUs });
    const pictures = async (): Promise<string[]> => [await page.picture('diagram-0'), await page.picture('diagram-1')];
    const before = await pictures();
    expect(before[0]).toBe(before[1]);
    await page.pointAt('diagram-0', { x: 300, y: 100 });
    await page.page.mouse.wheel({ deltaY: -300 });
    await page.page.waitForFunction('kvorumReport.window().toUs - kvorumReport.window().fromUs < 60_000');
    await page.page.mouse.move(0, 0);
    await page.drawn();
    const zoomed = await pictures();
    expect(zoomed[0]).toBe(zoomed[1]);
    expect(zoomed[0]).not.toBe(before[0]);
    await page.page.keyboard.press(' ');
    await page.drawn();
    await page.page.keyboard.press(' ');
    await page.drawn();
    expect((await pictures())[1]).not.toBe(zoomed[1]);
    await page.close();
  });
});
