/** Selecting an operation, ended faults and a phone's screen, on the report pages in a browser. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { writeComparison, writeReport } from '@kvorum/report';
import { describePage, open, ReportBrowser } from '@kvorum/test-support/browser/chromium';
import { Timeline } from '../../src/playground/timeline.ts';
import { put } from '../checkers/calls.ts';
import { leaderChange } from './sample-recordings.ts';

const WRITE_COLOR = [255, 223, 176] as const;
const MARKUP = '<b>v</b>';

function recorded() {
  const actions = [
    { atMs: 2000, type: 'put', via: 2, key: 'x', value: MARKUP },
    { atMs: 2005, type: 'get', via: 3, key: 'x', level: 'linearizable' },
    { atMs: 2500, type: 'kill', node: 3 },
    { atMs: 3000, type: 'restart', node: 3 },
  ];
  const timeline = new Timeline({ protocol: 'raft', nodes: 3, partitions: 1, seed: 1, connected: [2, 3], actions });
  timeline.player.runTo(4000);
  return timeline.recording;
}

describePage('the report pages', () => {
  let browser: ReportBrowser | undefined;
  let recording;
  beforeAll(async () => {
    recording = recorded();
    browser = await ReportBrowser.launch();
  }, 120_000);
  afterAll(() => browser?.close());

  it('highlights the messages of the selected operation', async () => {
    const page = await open(browser, writeReport(recording));
    expect([await page.text('#figure-nodes'), await page.text('#figure-faults')]).toEqual(['3', '1']);
    await page.show({ fromUs: 1_990_000, toUs: 2_100_000 });
    await page.pointAt('operations', await page.find('operations', WRITE_COLOR));
    await page.page.mouse.down();
    await page.page.mouse.up();
    await page.drawn();
    expect(await page.text('#selection-title')).toContain(MARKUP);
    const listed = await page.text('#selection-messages');
    for (const text of ['put x', 'append', 'my log is yours', 'written']) expect(listed).toContain(text);
    expect(listed).not.toMatch(/get x|still the leader/);
    expect((await page.figures()).highlighted).toBe(recording.traces[0].messages.length);
    await page.page.click('#next-operation');
    expect(await page.text('#selection-messages')).toContain('am I still the leader?');
    await page.page.keyboard.press('Escape');
    expect((await page.figures()).highlighted).toBe(0);
    expect(page.complaints).toEqual([]);
    await page.close();
  });

  it('says so if the messages of an operation are not known', async () => {
    const page = await open(browser, writeReport(leaderChange({ calls: [put(1, [30_000, 40_000], 'a', 1)] })));
    await page.page.click('#next-operation');
    expect(await page.text('#selection-doubt')).toContain('does not record');
    await page.close();
  });

  it('lists an earlier fault only while it lasts', async () => {
    const page = await open(browser, writeReport(recording));
    await page.show({ fromUs: 2_600_000, toUs: 2_700_000 });
    expect(await page.text('#story')).toContain('n3 is down (until 3.0000 s)');
    await page.show({ fromUs: 3_600_000, toUs: 3_700_000 });
    expect(await page.text('#story')).not.toContain('is down');
    await page.close();
  });

  it.each([
    ['report', 390, 844],
    ['report', 844, 390],
    ['comparison', 390, 844],
    ['comparison', 844, 390],
  ])('fills the width of a phone, and follows fingers: %s at %i x %i', async (kind, width, height) => {
    const runs = ['a', 'b'].map((name) => ({ name, outcome: 'fine', isBad: false, recording }));
    const opening = { fromUs: 2_000_000, toUs: 2_100_000, group: 1 };
    const comparison = { title: 'two runs', summary: '', replay: '', opening, runs };
    const page = await open(browser, kind === 'report' ? writeReport(recording) : writeComparison(comparison));
    const canvas = kind === 'report' ? 'diagram' : 'diagram-0';
    await page.page.setViewport({ width, height, isMobile: true, hasTouch: true });
    await page.page.waitForFunction('window.kvorumReport !== undefined');
    await page.show(opening);
    expect(await page.ask('document.documentElement.scrollWidth')).toBe(width);
    await page.ask(`document.getElementById('${canvas}').scrollIntoView()`);
    const box = await page.box(canvas);
    expect(box.width).toBeGreaterThan(0.9 * width);

    const { touchscreen } = page.page;
    const y = box.y + 100;
    const first = await touchscreen.touchStart(200, y);
    const second = await touchscreen.touchStart(240, y);
    for (const x of [270, 300, 330]) await second.move(x, y);
    await Promise.all([first.end(), second.end()]);
    await page.drawn();
    const zoomed = await page.shown();
    expect(zoomed.toUs - zoomed.fromUs).toBeLessThan(50_000);
    const finger = await touchscreen.touchStart(300, y);
    for (const x of [260, 200]) await finger.move(x, y);
    await finger.end();
    await page.drawn();
    expect((await page.shown()).fromUs).toBeGreaterThan(zoomed.fromUs);
    expect(page.complaints).toEqual([]);
    await page.close();
  });
});
