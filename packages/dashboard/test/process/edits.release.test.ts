/** Edits and reverts in Chromium, served by one real server. The browser's time zone is not a whole hour from UTC. */
import type { Client } from '@kvorum/client';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { describePage, launchChromium } from '@kvorum/test-support/browser/chromium';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';

const UNIQUENESS = "cannot check uniqueness, because the index's function is in the application";
/** Holds each write until its request is aborted, as a cluster without a quorum does. */
const HOLD_WRITES = `{
  const direct = fetch;
  window.held = [];
  window.fetch = (url, init) => {
    if (!['PUT', 'DELETE', 'POST'].includes(init.method) || url.includes('dryRun')) return direct(url, init);
    held.push(init.signal);
    return new Promise((_, reject) => init.signal.addEventListener('abort', () => reject(init.signal.reason)));
  };
}`;

describePage('edits in the dashboard', () => {
  const bench = sharedBench();
  const faults: string[] = [];
  let browser: Browser;
  let page: Page;
  let client: Client;
  let origin: string;

  const texts = (selector: string) => page.$$eval(selector, (all) => all.map((each) => each.textContent.trim()));
  const shows = (selector: string, text: string | RegExp) =>
    expect.poll(async () => (await texts(selector)).join('|'), { interval: 20 }).toMatch(text);
  const button = (label: string) => `xpath/.//button[contains(., "${label}") and not(@aria-disabled="true")]`;
  const textOf = async (key: string) => (await client.get(key))?.text;
  const closed = () => page.waitForSelector('dialog', { hidden: true });

  async function focus(selector: string): Promise<void> {
    await (await page.waitForSelector(selector))?.focus();
  }

  async function press(label: string): Promise<void> {
    await focus(button(label));
    await page.keyboard.press('Enter');
  }

  async function fill(selector: string, text: string): Promise<void> {
    await focus(selector);
    await page.evaluate('document.activeElement.select()');
    await page.keyboard.sendCharacter(text);
  }

  /** Loads the page afresh, and opens the editor or the history of the only key under `folder`. */
  async function open(folder: string, name: string, dialog: 'editor' | 'history'): Promise<void> {
    await page.goto(`${origin}/ui/`);
    await fill('.keys input[type=search]', folder);
    await shows('.keys tbody th button', new RegExp(`^${name}$`));
    await focus(dialog === 'editor' ? '.keys tbody th button' : '.keys tbody td button');
    await page.keyboard.press('Enter');
    await page.waitForSelector(dialog === 'editor' ? 'dialog textarea' : 'dialog .changes li');
  }

  /** Returns the older version. The two changes are in different milliseconds. */
  async function putTwice(key: string, older: string, newer: string): Promise<number> {
    const { version } = await client.put(key, older);
    const nowMs = Date.now();
    await expect.poll(() => Date.now(), { interval: 1 }).toBeGreaterThan(nowMs + 50);
    await client.put(key, newer);
    return version;
  }

  async function previewOlderTime(): Promise<void> {
    await page.click('.changes li:nth-child(2) button.link');
    await page.waitForSelector(button('Confirm revert'));
  }

  /** Clicks a button as the second click of a double click would, wherever the first one was. */
  async function clickAgain(label: string): Promise<void> {
    const point = await (await page.waitForSelector(button(label)))!.clickablePoint();
    const session = await page.createCDPSession();
    for (const type of ['mousePressed', 'mouseReleased'] as const)
      await session.send('Input.dispatchMouseEvent', { type, ...point, button: 'left', clickCount: 2 });
  }

  beforeAll(async () => {
    const [launched, cluster] = await Promise.all([launchChromium(), Cluster.form(bench, 1)]);
    browser = launched;
    client = await cluster.connect();
    origin = `http://${cluster.endpoints[0]}`;
    page = await browser.newPage();
    await page.setViewport({ width: 1280, height: 800 });
    await page.emulateTimezone('America/St_Johns');
    page.on('pageerror', (error) => faults.push(String(error)));
  }, 120_000);
  afterEach(() => expect(faults.splice(0)).toEqual([]));
  afterAll(() => browser.close());

  it('asks before it saves broken JSON, and withdraws the question after an edit', async () => {
    await client.put('json/a', '{"size":1}');
    await open('json/', 'a', 'editor');
    await fill('dialog textarea', '{"size":2');
    await press('Save');
    await shows('.question', 'no longer valid JSON');
    expect(await textOf('json/a')).toBe('{"size":1}');
    await fill('dialog textarea', '{"size":3');
    await page.waitForSelector('.question', { hidden: true });
    await press('Save');
    await press('Save anyway');
    await closed();
    expect(await textOf('json/a')).toBe('{"size":3');
  });

  it('confirms nothing by a double click or a held Enter key', async () => {
    const version = await putTwice('twice/a', '1', '2');
    const expectNoWrite = async (label: string) => {
      await page.evaluate(HOLD_WRITES);
      await clickAgain(label);
      await focus('.question');
      await page.keyboard.down('Enter');
      await focus(button(label));
      await page.keyboard.down('Enter');
      await page.keyboard.up('Enter');
      expect(await page.evaluate('held.length')).toBe(0);
      await page.click(button(label));
      await page.waitForFunction('held.length === 1');
    };
    await open('twice/', 'a', 'editor');
    await page.click(button('Delete'), { count: 2 });
    await expectNoWrite('Confirm deletion');
    await open('twice/', 'a', 'history');
    await page.click(`[aria-label="Revert to version ${version}"]`, { count: 2 });
    await expectNoWrite('Confirm revert');
    await open('twice/', 'a', 'history');
    await previewOlderTime();
    await expectNoWrite('Confirm revert');
    expect(await textOf('twice/a')).toBe('2');
  });

  it.each([
    ['saving', 'editor', ['Save'], () => press('Cancel')],
    ['deleting', 'editor', ['Delete', 'Confirm deletion'], () => page.keyboard.press('Escape')],
    ['saving', 'editor', ['Save'], () => page.evaluate('history.back()')],
    ['the revert of', 'history', ['Confirm revert'], () => press('Cancel')],
    ['the revert of the keys under', 'history', ['Confirm revert'], () => page.keyboard.press('Escape')],
  ] as const)('aborts %s a key when its dialog closes (%#)', async (action, dialog, labels, close) => {
    const version = await putTwice('wait/a', '1', '2');
    await open('wait/', 'a', dialog);
    if (action === 'the revert of') await page.click(`[aria-label="Revert to version ${version}"]`);
    else if (dialog === 'history') await previewOlderTime();
    await page.evaluate(HOLD_WRITES);
    for (const label of labels) await press(label);
    await page.waitForFunction('held.length === 1');
    await close();
    await shows('.abandoned', new RegExp(`The outcome of ${action}\\s+wait/.* is unknown`));
    expect(await page.evaluate('held.map((signal) => signal.aborted)')).toEqual([true]);
  });

  it('says that it cannot check uniqueness before it saves, creates or reverts an indexed record', async () => {
    const indexes = { email: { unique: true, key: (user: { email: string }) => user.email } };
    await client.bucket('shop/users', { indexes }).put('eu/ada', { email: 'a' });
    const version = await putTwice('shop/users/eu/ada', '{"email":"b"}', '{"email":"c"}');
    await open('shop/users/eu/', 'ada', 'history');
    await page.click(`[aria-label="Revert to version ${version}"]`);
    await page.waitForSelector(button('Confirm revert'));
    expect((await texts('.uniqueness')).join()).toContain(UNIQUENESS);
    await previewOlderTime();
    await shows('[aria-labelledby=revert-title] .uniqueness', UNIQUENESS);

    await open('shop/users/eu/', 'ada', 'editor');
    await shows('.uniqueness', UNIQUENESS);
    await press('Cancel');
    await closed();
    await press('New key');
    await fill('dialog input', 'shop/users/ben');
    await page.keyboard.press('Enter');
    await shows('.question', 'without a check of uniqueness');
    expect(await textOf('shop/users/ben')).toBeUndefined();
    await fill('dialog input', 'shop/usersben');
    await page.keyboard.press('Enter');
    await closed();
    expect(await textOf('shop/usersben')).toBe('');
  });

  it('reverts to a time of the history by one click or by its text, and previews what differs', async () => {
    const valueWith = (size: number) => `${'x'.repeat(400_000)} ${size} ${'y'.repeat(400_000)}`;
    await putTwice('time/a', valueWith(10), valueWith(25));
    await open('time/', 'a', 'history');
    await press('Older changes');
    await page.waitForSelector('.changes li:nth-child(2) time');
    const [shown, exact] = await page.$eval('.changes li:nth-child(2) time', (time) => [
      time.textContent,
      time.dateTime,
    ]);
    expect(shown).toMatch(/-0[23]:30$/);
    expect(new Date(shown).toISOString()).toBe(exact);
    await previewOlderTime();
    await shows('.question', `Revert to ${shown}: restore 1, delete 0`);
    expect([await texts('.changes del'), await texts('.changes ins')]).toEqual([['25'], ['10']]);
    await shows('.changes small', /781.3 KiB.*left out/);

    await fill('dialog [name=to]', ` ${shown} `);
    await press('Preview');
    await press('Confirm revert');
    await shows('dialog [role=alert]', '1 restored');
    expect(await textOf('time/a')).toBe(valueWith(10));
  });

  it('opens only the start of a large value, and never saves that start', async () => {
    const value = '€'.repeat(300_000);
    const { version } = await client.put('large/a', value);
    await open('large/', 'a', 'editor');
    await shows('dialog', 'Only the first 4 KiB of 878.9 KiB');
    expect(await page.$eval('textarea', (field) => [field.value, field.readOnly])).toEqual(['€'.repeat(1365), true]);
    await fill('dialog [name=ttl]', '1h');
    await page.keyboard.press('Enter');
    await shows('dialog [role=alert]', 'Nothing was written');
    expect((await client.get('large/a'))?.version).toBe(version);
    await press('Show the whole value');
    await press('Save');
    await closed();
    expect(await textOf('large/a')).toBe(value);
    expect((await client.ttl('large/a'))?.expiresInMs).toBeGreaterThan(0);
  });
});
