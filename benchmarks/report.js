/**
 * How responsive the simulator's report page is with many messages in view, in a headless Chromium (`CHROMIUM`, or
 * Debian's).
 */
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { launch } from 'puppeteer-core';
import { programOf } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { millisecondsOf } from './lib/load.js';
import { temporaryDirectory } from './lib/processes.js';
import { print, show, table } from './lib/table.js';

const LOAD_MS_BOUND = 5000;
/** Of the main thread. Users notice a task from about 100 ms on. */
const TASK_MS_BOUND = 250;
const STEPS = 40;
/** Chromium reports only tasks of more than 50 ms. */
const OBSERVE_TASKS = `window.tasks = [];
  new PerformanceObserver((list) => tasks.push(...list.getEntries().map(({ duration }) => duration))).observe({ type: 'longtask' })`;

const { seconds } = benchmark('report', "Measures the load time and the longest tasks of the simulator's report page.")
  .option('--seconds <n>', 'of the simulated run; the default gives about 100,000 messages', positiveInteger, 65)
  .parse()
  .opts();

const file = path.join(temporaryDirectory(), 'report.html');
const run = ['--scenario', 'leader-crash', '--seconds', seconds];
execFileSync(process.execPath, [programOf(), 'simulate', ...run, '--report', file]);
const browser = await launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium', args: ['--no-sandbox'] });
const page = await browser.newPage();
await page.setViewport({ width: 1920, height: 900 });
const drawn = () => page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');

const row = table(['Measure', 'ms', 'Bound ms']);
row('Load time', await millisecondsOf(load), LOAD_MS_BOUND);
await page.evaluate(OBSERVE_TASKS);
await measure('showing all messages', 1, async () => {
  await page.select('#group', '-1');
  await page.evaluate(`kvorumReport.show(0, ${seconds * 1e6})`);
});
const { shown } = await page.evaluate('kvorumReport.figures()');
await page.hover('#diagram');
// Zooms far in and halfway out again, which leaves a window to drag.
await measure('zooming', STEPS, (step) => page.mouse.wheel({ deltaY: step < 26 ? -100 : 100 }));
const [overview, diagram] = await Promise.all(
  ['#overview', '#diagram'].map(async (id) => (await page.$(id)).boundingBox()),
);
await page.mouse.move(overview.x + 150, overview.y + 20);
await page.mouse.down();
await measure('dragging', STEPS, (step) => page.mouse.move(overview.x + 150 + 30 * step, overview.y + 20));
await page.mouse.up();
await measure('pointing', STEPS, (step) => page.mouse.move(diagram.x + 200 + 30 * step, diagram.y + 120 + step));
print(`\nThe page has ${show(statSync(file).size)} bytes, and showed ${show(shown)} messages.`);
await browser.close();

async function load() {
  await page.goto(pathToFileURL(file).href);
  await page.waitForFunction('window.kvorumReport !== undefined');
  await drawn();
}

async function measure(name, steps, act) {
  for (let step = 0; step < steps; step += 1) await act(step).then(drawn);
  row(`Longest task while ${name}`, (await page.evaluate('Math.max(0, ...tasks.splice(0))')) || '≤ 50', TASK_MS_BOUND);
}
