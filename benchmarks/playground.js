/** The size and the responsiveness of the playground, in a headless Chromium (`CHROMIUM`, or Debian's). */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import { launch } from 'puppeteer-core';
import { writeLink } from '../simulations/dist/playground/link.js';
import { RELEASE } from '../simulations/dist/playground/release.js';
import { programOf } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { temporaryDirectory } from './lib/processes.js';
import { quantile } from './lib/statistics.js';
import { table } from './lib/table.js';

const READY = 'main[aria-busy=false] .pane';

const { seconds, turns } = benchmark(
  'playground',
  'Measures the size of the playground, its load time, and steps in a long run.',
)
  .option('--seconds <n>', 'of the run, which has five nodes and a put every 250 ms', positiveInteger, 30)
  .option('--turns <n>', 'of each measure', positiveInteger, 7)
  .parse()
  .opts();

const file = path.join(temporaryDirectory(), 'playground.html');
execFileSync(process.execPath, [programOf(), 'playground', '--out', file]);
const browser = await launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium', args: ['--no-sandbox'] });
const row = table(['Measure', 'Median', 'Worst']);
const kB = gzipSync(readFileSync(file)).length / 1000;
row('Size, gzipped (kB)', kB, kB);
await measure('From navigation to the first frame (ms)', async () => {
  const page = await open('');
  return page.evaluate('performance.now()').finally(() => page.close());
});

const actions = Array.from({ length: 4 * (seconds - 1) }, (_, index) => ({
  atMs: 1000 + 250 * index,
  type: 'put',
  via: 0,
  key: 'x',
  value: `${index}`,
}));
const plan = { protocol: 'sequence-paxos', nodes: 5, partitions: 1, seed: 1, actions };
const page = await open(writeLink({ plan, atMs: seconds * 1000 }, RELEASE));
await measure(`A step back at ${seconds} s (ms)`, () => page.evaluate(msUntilDrawn, 'Back', READY));
await measure(`An action at ${seconds} s, which replays the run (ms)`, () => page.evaluate(msUntilDrawn, 'Get', READY));
await browser.close();

async function open(fragment) {
  const opened = await browser.newPage();
  await opened.goto(`${pathToFileURL(file).href}#${fragment}`);
  await opened.waitForSelector(READY);
  return opened;
}

async function measure(name, turn) {
  const results = [];
  while (results.length < turns) results.push(await turn());
  row(name, quantile(results, 0.5), quantile(results, 1));
}

/** Runs in the page. */
async function msUntilDrawn(button, ready) {
  const startMs = performance.now();
  [...document.querySelectorAll('button')].find(({ textContent }) => textContent === button).click();
  do await new Promise(requestAnimationFrame);
  while (document.querySelector(ready) === null);
  await new Promise(requestAnimationFrame);
  return performance.now() - startMs;
}
