/** The dashboard in Chromium and `kvorum cluster status` describe one cluster of three real servers alike. */
import type { Client } from '@kvorum/client';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describePage, launchChromium } from '@kvorum/test-support/browser/chromium';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

describePage('the verdict', () => {
  const bench = sharedBench();
  let cluster: Cluster;
  let browser: Browser;
  let page: Page;
  let client: Client;

  const texts = (selector: string): Promise<string[]> =>
    page.$$eval(selector, (all) => all.map((each) => each.textContent));

  /** Waits until both give this verdict with the same findings, and returns the findings. */
  function agreed(level: string, sentence: RegExp): Promise<string> {
    // The two are asked at different times.
    const timeless = (text: string): string => text.replaceAll(/[\d.]+ (?:ms|s|min)\b/g, 'a while');
    return until(`the verdict ${sentence}`, WAIT_MS_MAX, async () => {
      await expect.poll(() => texts('.health [role=status]')).toEqual([expect.stringMatching(sentence)]);
      const {
        health,
        outages = [],
        warnings,
      } = JSON.parse((await cluster.node(0).kvorum('cluster', 'status', '--json')).output);
      const findings = await texts('[aria-label=Findings] li > :last-child');
      expect(health).toEqual({ level, sentence: (await texts('.health [role=status]'))[0] });
      expect(findings.map(timeless)).toEqual([...outages.map(({ text }) => text), ...warnings].map(timeless));
      return { findings };
    }).then(({ findings }) => findings.join('\n'));
  }

  beforeAll(async () => {
    [browser, cluster] = await Promise.all([launchChromium(), Cluster.form(bench, 3, { partitions: 'default' })]);
    client = await cluster.connect();
    page = await browser.newPage();
    await page.setViewport({ width: 1280, height: 800 });
    await page.goto(`http://${cluster.endpoints[0]}/ui/`);
  }, 120_000);
  afterAll(() => browser.close());

  it('is healthy without findings', async () => {
    expect(await agreed('healthy', /^All 3 nodes are up and the partition is available\.$/)).toBe('');
    expect((await texts('.ring text')).join('|')).toMatch(/1 partition\|led by n\d\|metadata: led by n\d$/);
  });

  it('warns of a nearly full quota, whose prefix stays text', async () => {
    await client.cluster.setQuota('<b>/', { keys: 20 });
    for (let key = 0; key < 19; key += 1) await client.put(`<b>/${key}`, 'x');
    expect(await agreed('degraded', /with 1 warning/)).toContain('the quota of "<b>/" is 95 % full');
    await client.cluster.setQuota('<b>/', null);
  });

  it('shows a split while it runs', async () => {
    const shown = page.waitForSelector('[aria-label=Change] .fill-bar', { timeout: WAIT_MS_MAX });
    const text = shown.then((bar) => bar.evaluate(({ parentElement }) => parentElement.textContent));
    await client.cluster.change({ type: 'partitions', count: 4 });
    expect(await text).toMatch(/^(preparing a split into 4 partitions, .* copied|splitting into 4 partitions, \d of)/);
    await agreed('healthy', /all 4 partitions are available\.$/);
    expect(await texts('[aria-label=Change]')).toEqual([]);
  });

  it('names the remedy for one dead node, and for two', async () => {
    await cluster.node(2).kill();
    expect(await agreed('degraded', /does not answer, but all/)).toContain('bring back the members');
    expect(await page.$eval('.nodes .scroll', (table) => table.scrollWidth - table.clientWidth)).toBe(0);
    await cluster.node(1).kill();
    const findings = await agreed('unavailable', /^The cluster has no quorum/);
    expect(findings).toMatch(/To lose nothing, start or reconnect n2.* n3 with their data.*kvorum cluster recover/);
  });
});
