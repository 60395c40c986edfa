/**
 * The report page works with a hundred thousand messages in view. Needs Chromium, as page.ci.test.ts. With
 * REPORT_FIGURES set, the test prints how long the page took to load and to draw.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describePage, open, ReportBrowser } from '@kvorum/test-support/browser/chromium';
import { writeReport } from '../../src/report/index.ts';
import { largeRecording } from './sample-recordings.ts';

const MESSAGES = 100_000;
const BYTES_MAX = 1_500_000;

describePage('a large report', () => {
  let browser: ReportBrowser | undefined;
  beforeAll(async () => {
    browser = await ReportBrowser.launch();
    // A browser starts slowly on a busy machine.
  }, 60_000);
  afterAll(() => browser?.close());

  it('opens, zooms and scrubs', async () => {
    const html = writeReport(largeRecording(MESSAGES));
    expect(html.length).toBeLessThan(BYTES_MAX);
    const page = await open(browser, html, 1920);
    expect(await page.figures()).toMatchObject({ messages: MESSAGES });
    expect(page.complaints).toEqual([]);
    const atLoad = await page.busy();

    await page.page.select('#group', '-1');
    await page.show({ fromUs: 0, toUs: 60_000_000 });
    expect(await page.figures()).toMatchObject({ shown: MESSAGES });
    const filtering = await page.busy();

    await page.pointAt('diagram', { x: 900, y: 150 });
    const seen = new Set<number>();
    for (let step = 0; step < 40; step += 1) {
      // Zoom far in and then halfway out, which leaves a window of a few seconds to drag.
      await page.page.mouse.wheel({ deltaY: step < 26 ? -100 : 100 });
      await page.drawn();
      seen.add((await page.shown()).fromUs);
    }
    const zooming = await page.busy();
    const strip = await page.box('overview');
    await page.page.mouse.move(strip.x + 150, strip.y + 20);
    await page.page.mouse.down();
    for (let step = 0; step < 40; step += 1) {
      await page.page.mouse.move(strip.x + 150 + step * 30, strip.y + 20);
      await page.drawn();
      seen.add((await page.shown()).fromUs);
    }
    await page.page.mouse.up();
    const scrubbing = await page.busy();
    // The window has really moved at each step.
    expect(seen.size).toBeGreaterThan(50);
    for (let step = 0; step < 40; step += 1) {
      await page.pointAt('diagram', { x: 200 + step * 30, y: 120 + step });
      await page.drawn();
    }
    const pointing = await page.busy();

    const measured = { bytes: html.length, loadMs: page.loadMs, atLoad, filtering, zooming, scrubbing, pointing };
    if (process.env['REPORT_FIGURES'] !== undefined) process.stdout.write(`${JSON.stringify(measured)}\n`);
    await page.close();
  });
});
