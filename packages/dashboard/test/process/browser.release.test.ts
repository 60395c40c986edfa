/**
 * The dashboard in Chromium, served by a secured cluster of three real servers. The tests share the cluster, and the
 * last ones kill its nodes. After each test, no request may have left the page's origin, and the page may have raised
 * no error or CSP violation.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Client, TokenRequest } from '@kvorum/client';
import { recordBackup } from '@kvorum/client/internal';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { blockStorage, describePage, launchChromium } from '@kvorum/test-support/browser/chromium';
import { sampleOf } from '@kvorum/test-support/sample';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const HEALTH = '.health [role=status]';
const FILTER = '.keys input[type=search]';

describePage('the dashboard', () => {
  const bench = sharedBench();
  const faults: string[] = [];
  let cluster: Cluster;
  let browser: Browser;
  let page: Page;
  let client: Client;
  let origin: string;

  const texts = async (selector: string): Promise<string[]> =>
    (await page.evaluate(
      `[...document.querySelectorAll(${JSON.stringify(selector)})].map((each) => each.textContent.trim())`,
    )) as string[];
  const shows = (selector: string, text: string | RegExp): Promise<void> =>
    expect.poll(async () => (await texts(selector)).join('|'), { interval: 20 }).toMatch(text);
  const press = (label: string): Promise<void> => activate(`xpath/.//button[contains(., ${JSON.stringify(label)})]`);
  const createToken = async (request: TokenRequest): Promise<string> => (await client.tokens.create(request)).token;
  const showAllKeys = async (): Promise<unknown> => (await page.waitForSelector('.keys select'))?.select('');
  const kill = (place: number): Promise<unknown> => cluster.node(place).kill();

  /**
   * Waits until the control takes the focus, which it does not behind a dialog. Unlike a click, this cannot miss when
   * the live page moves.
   */
  async function focus(selector: string): Promise<void> {
    const takesFocus = () =>
      page.$eval(selector, (control) => {
        control.focus();
        return control === control.ownerDocument.activeElement && control.ariaDisabled !== 'true';
      });
    await expect.poll(takesFocus, { interval: 20, message: selector }).toBe(true);
  }

  async function activate(selector: string): Promise<void> {
    await focus(selector);
    await page.keyboard.press('Enter');
  }

  /**
   * Replaces the text with one input event, because the page renders after each. Puppeteer's `fill` clears a field
   * without an input event, so a render can restore the old text.
   */
  async function fill(selector: string, text: string): Promise<void> {
    await focus(selector);
    await page.evaluate('document.activeElement.select()');
    await page.keyboard.sendCharacter(text);
  }

  async function signIn(token: string): Promise<void> {
    if ((await texts('.masthead button')).includes('Sign out')) {
      await press('Sign out');
      await shows('.masthead', /^(?!.*Sign out)/);
    }
    await fill('input[type=password]', token);
    await page.keyboard.press('Enter');
  }

  async function expectAccessible(): Promise<void> {
    await page.evaluate(`window.axe ?? (() => { ${AXE} })()`);
    for (const theme of sampleOf(['dark', 'light'], 2)) {
      await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: theme }]);
      await page.waitForSelector(`html[data-theme=${theme}]`);
      const violations =
        await page.evaluate(`axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) => violations
        .filter(({ impact }) => impact === 'serious' || impact === 'critical')
        .flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`);
      expect(violations, theme).toEqual([]);
    }
  }

  beforeAll(async () => {
    // The test's own CA has signed the servers' certificate.
    const launching = launchChromium({ acceptInsecureCerts: true });
    [browser, cluster] = await Promise.all([launching, Cluster.form(bench, 3, { partitions: 3, mode: 'secured' })]);
    client = await cluster.connectWith(cluster.security.adminToken);
    origin = `https://${cluster.endpoints[0]}`;
    page = await browser.newPage();
    await page.setViewport({ width: 1280, height: 1400 });
    page.on('request', (request) => {
      if (!request.url().startsWith(`${origin}/`) || request.url().includes(cluster.security.adminToken))
        faults.push(request.url());
      if (request.method() !== 'GET' && !('x-requested-with' in request.headers()))
        faults.push(`${request.url()} would be refused behind a proxy that rewrites Host`);
    });
    page.on('pageerror', (error) => faults.push(String(error)));
    page.on('console', (message) => {
      if (message.text().includes('Content Security Policy')) faults.push(message.text());
    });
    await page.goto(`${origin}/ui/`);
  }, 120_000);
  afterEach(() => expect(faults.splice(0)).toEqual([]));
  afterAll(() => browser.close());

  it('asks for a token, and refuses a wrong one', async () => {
    await shows('form', 'This cluster is secured');
    await signIn('wrong');
    await shows('[role=alert]', 'The token was refused');
    expect(await texts('.nodes')).toEqual([]);
    await expectAccessible();
  });

  it('keeps the token in memory when storage is blocked', { tags: 'release' }, async () => {
    const context = await browser.createBrowserContext();
    onTestFinished(() => context.close());
    const blocked = await context.newPage();
    await blockStorage(blocked);
    await blocked.goto(`${origin}/ui/`);
    await blocked.waitForSelector('input[type=password]');
    await blocked.type('input[type=password]', `${cluster.security.adminToken}\n`);
    await expect.poll(() => blocked.$$('.nodes tbody tr')).toHaveLength(3);
  });

  it('shows a monitor the cluster, and no keys', async () => {
    await signIn(await createToken({ name: 'monitor', role: 'monitor' }));
    await shows('.health.good', '3 of 3');
    await shows('.masthead', `Seen from n1 ${cluster.endpoints[0]}`);
    await shows('.keys', 'This token may not list these keys');
  });

  it('shows a token its own clients, with their names as text', async () => {
    const [name, token] = ['<img src=x> worker', await createToken({ name: 'worker', role: 'monitor' })];
    await using worker = await cluster.connect({ tls: { caFile: cluster.security.file('ca.crt') }, token, name });
    await worker.ready();
    await signIn(token);
    await shows('.clients bdi', name);
    expect(new Set(await texts('.clients tbody td:nth-child(2)'))).toEqual(new Set(['worker']));
  });

  it('lets a reader list its prefix, and offers it no edits', async () => {
    await client.put('shop/total', '7');
    await signIn(await createToken({ name: 'shop', role: 'reader', prefixes: ['shop/'] }));
    await press('total');
    await shows('dialog', 'This token may only read');
    expect(await texts('dialog button, .keys > header button')).toEqual(['Show usage', 'Close']);
    await page.keyboard.press('Escape');
  });

  it('explains why a writer cannot write outside its prefix', { tags: 'release' }, async () => {
    await signIn(await createToken({ name: 'till', role: 'writer', prefixes: ['shop/'] }));
    await fill(FILTER, 'shop/');
    await shows('.keys tbody', 'total');
    await press('New key');
    await fill('dialog input', 'elsewhere');
    await press('Save');
    await shows('dialog [role=alert]', 'outside the key prefixes of token till');
    await page.keyboard.press('Escape');
  });

  it('shows new keys live, markup as text, and binary values as hex', async () => {
    await signIn(cluster.security.adminToken);
    await showAllKeys();
    await shows('.keys tbody', 'shop/total');
    const markup = '<img src="//127.0.0.1:1/" onerror="document.title=1">';
    await client.put(markup, '<b>bold</b>');
    await client.put('binary', Uint8Array.of(0xff, 0));
    await shows('.keys tbody', 'hex ff 00');
    expect((await texts('.keys tbody bdi')).slice(0, 2)).toEqual([markup, '<b>bold</b>']);
    expect(await texts('.keys :is(img, b)')).toEqual([]);
    await expectAccessible();
  });

  it('marks a large Redis value, and offers no edit of its link', async () => {
    await client.put('large', Buffer.from('\xff\0kvorum:a{0123456789abcdef}redis-2:list', 'latin1'));
    await shows('.keys tbody', 'Redis value');
    await press('large');
    await shows('dialog', 'holds only a copy of the link to a Redis value');
    expect(await texts('dialog textarea')).toEqual([]);
    await page.keyboard.press('Escape');
    await client.delete('large');
  });

  it('writes nothing after a conflict until the user has seen the other value', async () => {
    await press('shop/total');
    await fill('dialog textarea', 'mine');
    await client.put('shop/total', 'theirs');
    await press('Save');
    await shows('dialog [role=alert]', /Conflict: the key has changed\. Nothing was written.*theirs/);
    expect((await client.get('shop/total'))?.text).toBe('theirs');
    await expectAccessible();

    await press('Save');
    await shows('.keys tbody', 'mine');
  });

  it('pages through keys, and creates and deletes one', async () => {
    await Promise.all(Array.from({ length: 10 }, (_, digit) => client.put(`p/${digit}`, '')));
    await fill(FILTER, 'p/');
    await shows('.keys tbody th', /^p\/0.*p\/9$/);
    await press('New key');
    await fill('dialog input', 'p/x/../é?');
    await press('Save');
    await activate('.keys [aria-disabled=false]::-p-text(Next)');
    await shows('.keys tbody th', /^p\/x\/\.\.\/é\?$/);

    await press('p/x');
    await press('Delete');
    await press('Confirm deletion');
    await shows('.keys', 'No more keys');
    expect(await client.count({ prefix: 'p/' })).toBe(10);
  });

  describe("a key's history", () => {
    const NEWEST = '.changes li:first-child';
    const textOf = async (key: string) => (await client.get(key))?.text;
    const choose = (version: number) => activate(`[aria-label="Revert to version ${version}"]`);

    async function openHistory(key: string): Promise<void> {
      await fill(FILTER, key);
      await press('History of the key');
      await shows('dialog h2', key);
    }

    afterEach(() => page.keyboard.press('Escape'));

    it('shows differences and authors as text, and reverts only from the change that the user has seen', async () => {
      const { version } = await client.put('h/pool', 'size: 10\nname: <b>main</b>');
      const deploy = await cluster.connectWith(await createToken({ name: 'deploy', role: 'writer' }));
      await deploy.put('h/pool', 'size: 0\nname: <b>main</b>');
      await fill(FILTER, 'h/');
      await shows('.keys tbody th', /^h\/pool$/);
      await activate('.keys td button');
      await shows(NEWEST, /Version \d+.*\d\d:\d\d:\d\d.*by deploy.*current.*name: <b>main<\/b>/s);
      expect([await texts('.changes del'), await texts('.changes ins')]).toEqual([['10'], ['0']]);
      expect(await texts('.changes b')).toEqual([]);

      await choose(version);
      await shows('dialog', `Revert to version ${version}? This writes its value again.`);
      await expectAccessible();
      await client.put('h/pool', 'theirs');
      await press('Confirm revert');
      await shows('dialog [role=alert]', /Conflict: the key has changed.*Nothing was written/);
      await shows(`${NEWEST} ins`, 'theirs');
      expect(await textOf('h/pool')).toBe('theirs');

      await choose(version);
      await press('Confirm revert');
      await shows('dialog [role=alert]', `Reverted to version ${version}.`);
      await shows(`${NEWEST} del`, 'theirs');
      expect(await textOf('h/pool')).toBe('size: 10\nname: <b>main</b>');
    });

    it('loads older changes of an expired key, and restores it', { tags: 'release' }, async () => {
      const { version } = await client.put('h/gone', 'first');
      for (let i = 0; i < 10; i += 1) await client.put('h/gone', `${i}`);
      await client.put('h/gone', 'last', { ttlMs: 1000 });
      await expect.poll(() => client.get('h/gone')).toBeUndefined();
      await openHistory('h/gone');
      await shows(NEWEST, 'expired');
      expect(await texts('.changes li')).toHaveLength(10);
      await press('Older changes');
      await choose(version);
      expect(await texts('.changes li')).toHaveLength(13);
      await press('Confirm revert');
      await shows(NEWEST, 'first');
      expect(await textOf('h/gone')).toBe('first');
    });

    it('shows only the start of large and binary values', { tags: 'release' }, async () => {
      await client.put('h/large', new Uint8Array(1024 * 1024).fill(0xff));
      await client.put('h/large', 'word '.repeat(200_000));
      await openHistory('h/large');
      // The newest change and the value that it replaced fill a page.
      await press('Older changes');
      await shows('.changes li', /the start of 976.6 KiB.*not compared with a binary value.*hex ff ff/);
      expect((await texts('.changes')).join().length).toBeLessThan(2000);
    });

    it(
      'restores a deleted value from before the retained history, and says when a version is gone',
      { tags: 'release' },
      async () => {
        await client.cluster.setHistory({ keepPrevious: ['h/kept'] });
        const { version } = await client.put('h/kept', 'ancient');
        await client.cluster.purgeHistory();
        await client.delete('h/kept');
        await openHistory('h/kept');
        await shows('.changes li', /deleted.*from before the retained history.*ancient/);
        await choose(version);
        await press('Confirm revert');
        await shows(NEWEST, 'ancient');
        expect(await textOf('h/kept')).toBe('ancient');

        await client.cluster.purgeHistory();
        await choose(version);
        await press('Confirm revert');
        await shows('dialog [role=alert]', /Nothing was written.*no longer retained/);
        await press('Refresh');
        await shows('dialog', 'No change of this key is retained');
      },
    );

    it('previews and reverts a prefix', { tags: 'release' }, async () => {
      await client.put('undo/a', 'old');
      const to = new Date();
      await expect.poll(() => Date.now()).toBeGreaterThan(to.getTime());
      await Promise.all([client.delete('undo/a'), client.put('undo/b', 'new')]);
      await fill(FILTER, 'undo/');
      await shows('.by-name button', 'Revert the keys under');
      await page.evaluate(`[...document.querySelectorAll('.by-name button')].at(-1).click()`);
      await press('Preview');
      await press('Preview the earliest moment');
      await shows('dialog .changes', /delete\s*undo\/b/);
      await fill('dialog input[name=to]', to.toISOString());
      await press('Preview');
      await shows('dialog .changes', /restore\s*undo\/a\s*old/);
      expect(await texts('dialog .changes del')).toEqual(['new']);
      const sizes = `[...document.querySelectorAll('dialog input')].map((each) => [each.scrollWidth - each.clientWidth, each.offsetHeight])`;
      const [[clipped], [, checkboxHeight]] = await page.evaluate(sizes);
      expect([clipped, checkboxHeight < 20]).toEqual([0, true]);
      await press('Confirm revert');
      await shows('dialog [role=alert]', '1 restored, 1 deleted, 0 skipped');
      expect([await textOf('undo/a'), await textOf('undo/b')]).toEqual(['old', undefined]);
      await press('Close');
    });

    it(
      'opens for another key before the browser has reported the last dialog closed',
      { tags: 'release' },
      async () => {
        await client.put('h/quick/1', 'of the other key');
        await openHistory('h/quick');
        await shows('.keys tbody th', /^h\/quick\/1$/);
        await page.evaluate(
          `document.querySelector('dialog').close(); document.querySelector('.keys td button').click()`,
        );
        await shows('dialog[open] .changes', 'of the other key');
      },
    );

    it('shows a reader only its prefix, and offers it no revert', async () => {
      for (const value of ['1', '2']) await client.put('shop/stock', value);
      await signIn(await createToken({ name: 'auditor', role: 'reader', prefixes: ['shop/'] }));
      await openHistory('shop/stock');
      await shows('.changes ins', '2');
      expect(await texts('dialog button')).toEqual(['Refresh', 'Close']);
      await press('Close');
      await openHistory('h/pool');
      await shows('dialog [role=alert]', /The history cannot be listed: .*auditor/);
      await press('Close');
      await signIn(cluster.security.adminToken);
      await shows('.keys tbody', 'h/');
    });
  });

  it('opens folders by keyboard, and counts their keys', async () => {
    const binary = Uint8Array.of(...Buffer.from('f/'), 0xff, ...Buffer.from('/inner'));
    await Promise.all(['f/', 'f//x', 'f/a', 'f/a/1', 'f/a/2', 'f/u:1', binary].map((key) => client.put(key, 'v')));
    await page.select('.keys select', '/');
    await fill(FILTER, 'f/');
    await shows('.keys tbody th', /^\/\|a\/\|hex ff 2f\|f\/\|a\|u:1$/);
    await shows('.count', /^7 keys$/);
    await page.focus('.keys tbody tr:nth-child(3) button');
    await page.keyboard.press('Enter');
    await shows('.keys tbody th', /^inner$/);
    await shows('.count', /^1 key$/);
    for (const key of ['Tab', 'Tab', 'Enter'] as const) await page.keyboard.press(key);
    await shows('.count', /^7 keys$/);
    await page.select('.keys select', ':');
    await shows('.keys tbody th', /^f\/u:\|/);
    await page.select('.keys select', '/');
  });

  describe('saving a key', () => {
    async function edit(name: string, sentence: string): Promise<void> {
      await fill(FILTER, `t/${name}`);
      await shows('.keys tbody th', new RegExp(`^${name}$`));
      await activate('.keys tbody th button');
      await shows('dialog', sentence);
      await fill('dialog textarea', 'edited');
    }

    async function save(key: string): Promise<unknown> {
      await press('Save');
      await page.waitForSelector('dialog', { hidden: true });
      expect((await client.get(key))?.text).toBe('edited');
      return client.ttl(key);
    }

    it('keeps the TTL that the key has at that moment', async () => {
      await client.put('t/session', 'v', { ttlMs: 3_599_000 });
      await edit('session', 'The key expires in 59 min.');
      await shows('.keys tbody', '59 min');
      await client.touch('t/session', 9_000_000);
      expect(await save('t/session')).toMatchObject({ expiresInMs: expect.closeTo(9_000_000, -6) as number });
    });

    it('keeps a lease', { tags: 'release' }, async () => {
      const lease = await client.lease({ ttlMs: 60_000 });
      await client.put('t/worker', 'v', { lease });
      await edit('worker', `The key ends with the lease ${lease.id}.`);
      expect(await save('t/worker')).toMatchObject({ lease: lease.id });
    });

    it('brings back an expired key only with a new TTL', { tags: 'release' }, async () => {
      await client.put('t/brief', 'v');
      await edit('brief', 'The key does not expire.');
      await client.touch('t/brief', 100);
      await expect.poll(() => client.get('t/brief')).toBeUndefined();
      await press('Save');
      await shows('dialog [role=alert]', 'the key has expired or was deleted. Nothing was written');
      await press('Save');
      await shows('dialog [role=alert]', 'so enter a TTL, or "none"');
      expect(await client.get('t/brief')).toBeUndefined();
      await fill('dialog [name=ttl]', '1h');
      expect(await save('t/brief')).toMatchObject({ expiresInMs: expect.closeTo(3_600_000, -6) as number });
    });

    it("refuses a key whose path a proxy would turn into another key's", { tags: 'release' }, async () => {
      await client.put('t//odd', 'v');
      await fill(FILTER, 't//');
      await press('odd');
      await page.evaluate(`window.direct = fetch;
        window.fetch = (url, init) => direct(url.replaceAll('%2f', '/').replaceAll('//', '/'), init)`);
      await fill('dialog textarea', 'edited');
      await press('Save');
      await shows('dialog [role=alert]', 'Nothing was written: a proxy would rewrite');
      await page.evaluate('window.fetch = direct');
      await save('t//odd');
    });

    it('opens the editor again before the browser has reported it closed', { tags: 'release' }, async () => {
      await client.put('t/quick', 'stored');
      await edit('quick', 'The key does not expire.');
      await page.evaluate(
        `document.querySelector('dialog').close(); document.querySelector('.keys tbody th button').click()`,
      );
      await shows('dialog[open] h2', 't/quick');
      expect(await page.evaluate(`document.querySelector('dialog textarea').value`)).toBe('stored');
      await press('Cancel');
    });

    it('removes a TTL on request', { tags: 'release' }, async () => {
      await client.put('t/kept', 'v', { ttlMs: 60_000 });
      await edit('kept', 'The key expires in');
      await fill('dialog [name=ttl]', 'none');
      expect(await save('t/kept')).toMatchObject({ expiresInMs: undefined });
    });
  });

  it('shows locks with their holders, and leases', async () => {
    const held = await client.mutex('jobs/<i>', { label: '<b>worker</b>' }).acquire();
    await Promise.all([1, 2, 3, 4, 5].map(() => client.semaphore('pool', 8).acquire()));
    await shows(
      '.locks tbody',
      new RegExp(`jobs/<i>.*<b>worker</b>.*fencing token ${held.token} · lease ${held.lease.id}`),
    );
    await shows('.locks tbody', /5 of 8 permits.*and 2 more/);
    await press('List leases');
    await shows('.leases tbody', held.lease.id);
    await expectAccessible();
    await fill('.locks input', 'po');
    await shows('.locks tbody th', /^pool[^|]*$/);
  });

  it("draws the usage of a token's prefixes, and descends into a folder", async () => {
    await client.put('u/<i>:a', 'x'.repeat(293));
    await client.put(`u/${'long'.repeat(24)}`, 'xx');
    await signIn(await createToken({ name: 'tenant', role: 'reader', prefixes: ['u/'] }));
    await press('Show usage');
    await press('All keys');
    await shows('.usage li', /^u\/400 B · 2 keys$/);
    expect(await texts('.keys .notice')).toEqual([]);
    await activate('.usage li button');
    await shows('.usage li', /^<i>:300 B · 1 key\|(long)+100 B · 1 key$/);
    expect(await page.$$eval('.usage .fill-bar div', (bars) => bars.map(({ style }) => style.width))).toEqual([
      '75%',
      '25%',
    ]);
    await expectAccessible();
    await page.setViewport({ width: 390, height: 800 });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
    await page.setViewport({ width: 1280, height: 1400 });
    await press('<i>:');
    await shows('.usage li', /^a300 B · 1 key$/);
    expect(await texts('.path button')).toEqual(['All keys', 'u/', '<i>:']);
  });

  it('marks other databases and an estimate in the usage', async () => {
    const use = { keys: 1, bytes: 2048 };
    const report = { ...use, entries: [{ name: 'k', database: 3, ...use }], others: { entries: 0 }, isEstimate: true };
    await page.evaluate(`window.direct = fetch;
      window.fetch = async (url, init) => url.includes('/du?') ? Response.json(${JSON.stringify(report)}) : direct(url, init)`);
    await press('Measure again');
    await shows('.usage', /an estimate.*database 3/);
    await page.evaluate('window.fetch = direct');
  });

  it('warns of a quota that is nearly full', async () => {
    await signIn(cluster.security.adminToken);
    await client.cluster.setQuota('u/<i>', { bytes: 375, keys: 10 });
    await shows('.quotas li', 'u/<i>Nearly full300 B of 375 B · 1 of 10 keys · 80 %');
    await shows('.health.warn', '1 quota full or nearly full');
    await shows('.findings', 'the quota of "u/<i>" is 80 % full; delete keys');
    await activate('.health a');
    await shows('.quotas:target', 'Nearly full');
  });

  it('shows memory, uptime and failed attempts', async () => {
    await shows('.nodes [data-label=Memory]', /^[\d.]+ MiB of [\d.]+ [MG]iB\|/);
    await shows('.nodes [data-label=Uptime]', /^\d+ (s|min)\|/);
    await shows('.chart dl', /Failed attempts\/s\d/);
    await shows('.health', 'Under-replicated0');
  });

  it('counts partitions everywhere, and shows the metadata group separately', async () => {
    await shows(HEALTH, 'all 3 partitions');
    await shows('.health dl', /Partitions serving3 of 3.*Metadata groupserving/);
    await shows('.nodes [data-label=Leads]', /^(\d of 3( \+ metadata)?\|?){3}$/);
    await shows('.nodes [data-label=Leads] small', /^\+ metadata$/);
  });

  it('shows the age of the last backup, missed backups and the revert window', async () => {
    await signIn(cluster.security.adminToken);
    await shows('.health', 'Last backupnone');
    await recordBackup(client, { ageMs: 3 * 3_600_000, everyMs: 1 });
    await shows('.health dl .warn', 'Last backup3 h ago');
    await shows('.findings', 'a backup is due every 1ms');
    await shows('.health', /Revert window\d+ (s|min)/);
    await recordBackup(client, { everyMs: 0 });
  });

  it('shows a killed node without a reload', async () => {
    await kill(2);
    await shows('.nodes tbody tr', new RegExp(`${cluster.endpoints[2]}\\s*No answer`));
    await shows('.health:not(.good)', '2 of 3');
    await shows('.health', 'Under-replicated3Metadata groupunder-replicated');
  });

  it('loads with two of three nodes dead, and says so', async () => {
    await kill(1);
    await page.reload();
    await shows('.health.bad', '1 of 3');
    await shows(HEALTH, /quorum|majority/);
    await shows('.findings', /To lose nothing, start or reconnect n\d, n\d/);
    await shows('.health dl', /Partitions serving0 of 3.*Metadata groupnot serving/);
    await press('Show table');
    // On a busy machine, the survivor may have handed over all of its groups before the kills.
    async function expectStateOfEachGroup(): Promise<void> {
      const survivor = await cluster.server(0).status();
      const groups = survivor.groups.toSorted((a, b) => a.group - b.group);
      const states = groups.map(({ leading }) => (leading ? 'no majority' : 'no leader'));
      expect((await texts('.groups tbody')).join().match(/no majority|no leader/g)).toEqual(states);
    }
    await vi.waitFor(expectStateOfEachGroup, { timeout: 60_000 });
    await shows('.groups tbody', 'of 3 in sync');
    await expectAccessible();
  });

  it('does not scroll horizontally at a width of 390 px', async () => {
    await page.setViewport({ width: 390, height: 800 });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
  });

  it('says when the serving node is gone, and keeps its last view', async () => {
    await kill(0);
    await shows(HEALTH, 'The node that serves this page does not answer');
    expect(await texts('.outdated .nodes tbody tr')).toHaveLength(3);
  });
});
