/**
 * The pages that the program serves itself load and work in a browser. Their own tests are part of the release check.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { describePage, launchChromium } from '@kvorum/test-support/browser/chromium';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

const KVORUM = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));

describePage('in a browser', () => {
  let browser;
  beforeAll(async () => {
    browser = await launchChromium({ timeout: WAIT_MS_MAX });
  });
  afterAll(() => browser?.close());

  /** Opens the link that the command prints. The test fails if the page throws. */
  async function pageOf(...args: string[]) {
    const program = spawn(process.execPath, [KVORUM, ...args], { cwd: temporaryDirectory() });
    const closed = once(program, 'close');
    let output = '';
    for (const stream of [program.stdout, program.stderr]) stream.on('data', (chunk) => (output += chunk));
    const page = await browser.newPage();
    const errors = [];
    onTestFinished(async () => {
      await page.close();
      program.kill('SIGTERM');
      await closed;
      expect(errors).toEqual([]);
    });
    page.on('pageerror', (error) => errors.push(error)).setDefaultTimeout(WAIT_MS_MAX);
    await page.goto(await until('link', WAIT_MS_MAX, () => /http:\S+(?=\s)/.exec(output)?.[0]));
    return page;
  }

  it('the control panel pauses a node', async () => {
    const page = await pageOf('local', '-p', '0');
    await page.locator('[aria-label="Pause n1"][aria-disabled="false"]').click();
    expect(await page.waitForSelector('[aria-label="Resume n1"][aria-disabled="false"]')).not.toBeNull();
  });

  it('the playground simulates its first lesson', async () => {
    const page = await pageOf('playground', '-p', '0');
    const pane = await page.waitForSelector('main[aria-busy=false] .pane');
    expect(await pane.evaluate((element) => element.textContent)).toMatch(/Linearizable/);
  });
});
