/** The key browser in Chromium. The page comes from a node without a Redis port, in a secured cluster. */
import { once } from 'node:events';
import { connect } from 'node:tls';
import type { Client } from '@kvorum/client';
import { asStored } from '@kvorum/client/internal';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { describePage, launchChromium } from '@kvorum/test-support/browser/chromium';
import { planRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import type { Cluster } from '@kvorum/test-support/servers/cluster';
import { bearer } from '@kvorum/test-support/servers/security-directory';
import { percentEncode } from '../../src/app/keys/bytes.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
const FILTER = '.keys input[type=search]';
const namesUpTo = (count: number) => Array.from({ length: count }, (_, at) => `m${String(at).padStart(4, '0')}`);

describePage('the key browser', () => {
  const bench = sharedBench();
  const faults: string[] = [];
  let cluster: Cluster;
  let browser: Browser;
  let page: Page;
  let client: Client;
  let redis: RespClient;

  const texts = (selector: string) => page.$$eval(selector, (all) => all.map((each) => each.textContent.trim()));
  const shows = (selector: string, text: string | RegExp) =>
    expect.poll(async () => (await texts(selector)).join('|'), { interval: 20 }).toMatch(text);
  const tokenFor = async (name: string, ...prefixes: string[]) =>
    (await client.tokens.create({ name, role: 'reader', prefixes })).token;

  async function press(scope: string, label: string): Promise<void> {
    await (await page.waitForSelector(`${scope} ::-p-xpath(.//button[contains(., "${label}")])`)).focus();
    await page.keyboard.press('Enter');
  }

  async function open(query: string, token = cluster.security.adminToken): Promise<void> {
    await page.evaluate((secret) => sessionStorage.setItem('kvorum-token', secret), token);
    await page.goto(`https://${cluster.endpoints[0]}/ui/${query}`);
  }

  beforeAll(async () => {
    const servers = await planRedisCluster(bench, 3, { partitions: 2, mode: 'secured' });
    ({ cluster } = servers);
    cluster.start(0);
    for (const place of [1, 2]) servers.start(place);
    [browser] = await Promise.all([launchChromium({ acceptInsecureCerts: true }), cluster.healthy()]);
    client = await cluster.connectWith(cluster.security.adminToken);
    const socket = connect({ host: '127.0.0.1', port: servers.ports[1], ca: cluster.security.read('ca.crt') });
    await once(socket, 'secureConnect');
    redis = new RespClient(socket);
    await redis.call('auth', cluster.security.adminToken);
    page = await browser.newPage();
    page.on('pageerror', (error) => faults.push(String(error)));
    await page.goto(`https://${cluster.endpoints[0]}/ui/`);
  }, 120_000);
  afterEach(() => expect(faults.splice(0)).toEqual([]));
  afterAll(async () => {
    redis[Symbol.dispose]();
    await browser.close();
  });

  it.each([
    ['hset', ['name', MARKUP], 'hash with 1 field', ['name', MARKUP]],
    ['rpush', [MARKUP], 'list with 1 element', ['0', MARKUP]],
    ['sadd', [MARKUP], 'set with 1 member', [MARKUP]],
    ['zadd', ['-inf', MARKUP], 'sorted set with 1 member', ['-inf', MARKUP]],
    ['xadd', ['5-1', 'name', MARKUP], 'stream with 1 entry', ['5-1', `name ${MARKUP}`]],
  ])('shows what %s has stored as text, and offers no edit', async (command, words, summary, cells) => {
    await redis.call(command, `small/${command}`, ...words);
    await open('?prefix=small/');
    await shows('.keys tbody', `Redis ${summary}`);
    await press('.keys tbody', command);
    await expect.poll(() => texts('dialog td')).toEqual(cells);
    expect(await texts('dialog :is(img, textarea, .primary)')).toEqual([]);
  });

  it("pages through a large collection under its owner's token, and shows it to no other", async () => {
    await redis.call('rpush', 'own/jobs', ...namesUpTo(5000));
    await open('?key=own/jobs', await tokenFor('owner', 'own/'));
    await shows('.members', 'Redis list with 5,000 elements, read-only here. This page shows 1 to 20.');
    await press('dialog', 'Next');
    await shows('dialog td', /^20\|m0020\|.*39\|m0039$/);

    await client.put('other/copy', (await client.get('own/jobs', asStored({}))).value);
    const other = bearer(await tokenFor('other', 'other/'));
    const statusOf = async (key: string) =>
      (await cluster.security.https(cluster.ports[0], `/ui/api/redis-value?key=${key}`, other)).status;
    expect(await Promise.all(['own/jobs', 'other/copy', 'other/none', ''].map(statusOf))).toEqual([403, 404, 404, 400]);

    const hidden = percentEncode((await client.get('own/jobs', asStored({}))).value);
    expect(await statusOf(hidden)).toBe(403);
    await redis.call('auth', await tokenFor('port', 'other/'));
    const replies = await redis.pipeline(['own/jobs', 'other/copy'].map((key) => ['lrange', key, '0', '0']));
    await redis.call('auth', cluster.security.adminToken);
    expect(replies).toEqual([expect.stringMatching(/^-NOPERM/), expect.not.stringContaining('m0000')]);
  });

  it('shows a change of a small collection as text in its history', async () => {
    for (const color of ['red', 'blue']) await redis.call('hset', 'changed', 'color', color);
    await open('?prefix=changed');
    await press('.keys tbody', 'History');
    await shows('.changes ins', 'blue');
  });

  it('lets no new key replace a collection', async () => {
    await redis.call('sadd', 'taken', 'member');
    await open('?prefix=taken');
    await press('.keys', 'New key');
    await press('dialog', 'Save');
    await shows('dialog [role=alert]', 'the key holds a Redis value');
    await page.focus('dialog input');
    await page.keyboard.press('Enter');
    await shows('dialog td', /^member$/);
    expect(await texts('dialog .primary')).toEqual([]);
    expect(await redis.call('scard', 'taken')).toBe(':1\r\n');
  });

  it.each([1, 5000])('deletes a list of %i elements only after a change has been reported', async (size) => {
    await redis.call('rpush', 'doomed', ...namesUpTo(size));
    await open('?key=doomed');
    await shows('dialog td', 'm0000');
    await redis.call('del', 'doomed');
    await redis.call('rpush', 'doomed', 'new', ...namesUpTo(size));
    await press('dialog', 'Delete');
    await press('dialog', 'Confirm deletion');
    await shows('dialog [role=alert]', /the key has changed.*Try again to delete/);
    await press('dialog', 'Delete');
    await press('dialog', 'Confirm deletion');
    await page.waitForSelector('dialog', { hidden: true });
    expect(await redis.call('exists', 'doomed')).toBe(':0\r\n');
  });

  it("previews the revert of a bucket's records, and only counts the writes to its index", async () => {
    const bucket = client.bucket('crm/people', { indexes: { name: { key: (person) => person.name } } });
    const putAll = (suffix: string) => Promise.all(namesUpTo(60).map((key) => bucket.put(key, { name: key + suffix })));
    await putAll('');
    await open('?prefix=crm/');
    await press('.keys', 'Revert the keys under');
    await (await page.waitForSelector('dialog [name=to]')).evaluate((input) => input.select());
    await page.keyboard.sendCharacter(new Date().toISOString());
    await putAll('!');
    await press('dialog', 'Preview');
    await shows('.changes li', /The counts include \d+ writes to indexes\.$/);
    expect((await texts('.changes .row bdi')).sort()).toEqual(namesUpTo(60).map((key) => `crm/people/${key}`));
  });

  it('says what it leaves out of long values', async () => {
    await redis.call('set', 'long/text', 'x'.repeat(3 * 2 ** 20));
    await redis.call('hset', 'long/hash', 'a', 'x'.repeat(3 * 2 ** 20), 'b', 'short');
    await open('?key=long/text');
    await shows('.members', /Redis string of 3 MiB.*The first 16 KiB of 3 MiB.* x{16384}/);
    await open('?key=long/hash');
    await shows('.members', /This page shows number 1\..*The first 1 KiB of 3 MiB.* x{1024}/);
    await press('dialog', 'Next');
    await shows('dialog td', /^b\|short$/);
  });

  it("shows a bucket's indexes with their state, and their entries as no keys", async () => {
    const indexes = { 'e-mail': { unique: true, key: (user) => user.email }, [MARKUP]: { key: (user) => user.email } };
    await client.bucket('shop/users', { indexes }).put('ada', { email: 'ada@example.com' });
    await client.put('shop/users#index#nteam,', 'building');
    await open('?prefix=shop/');
    await shows('.keys .index', /team\s*Index of\s+users\s*Building.*e-mail\s*Unique index of\s+users\s*Built$/);
    await shows('.keys .index th', MARKUP);
    await shows('.count', /^1 key$/);
    await page.select('.keys select', '');
    await shows('.keys tbody th button', /^shop\/users\/ada$/);
    await open('?prefix=shop/users/');
    await shows('.keys tbody th', /\|team\|e-mail\|ada$/);
  });

  it('keeps the filter and the key in the URL, through a reload and Back', async () => {
    await client.put(Buffer.from('url/\xff/+&#%\0', 'latin1'), 'odd');
    await open('');
    await (await page.waitForSelector(FILTER)).type('url/');
    await shows('.keys tbody th', /^hex ff 2f$/);
    await press('.keys tbody', 'ff 2f');
    await press('.keys tbody', '2b 26');
    await page.waitForSelector('dialog[open]');
    expect(new URL(page.url()).search).toBe('?prefix=url/%ff/&key=url/%ff/%2b%26%23%25%00');
    await page.reload();
    expect(await (await page.waitForSelector('dialog textarea')).evaluate(({ value }) => value)).toBe('odd');
    await page.evaluate('history.back()');
    await page.waitForSelector('dialog', { hidden: true });
    await page.evaluate('history.back()');
    await shows('.keys tbody th', /^hex ff 2f$/);
    expect(await page.$eval(FILTER, ({ value }) => value)).toBe('url/');
    await page.evaluate('history.go(2)');
    await page.waitForSelector('dialog[open]');

    await open('?key=url/%zz');
    await shows('.keys .notice', /url\/%zz does not exist/);
    await press('.masthead', 'Sign out');
    await expect.poll(() => new URL(page.url()).search).toBe('');
  });

  it('shows the end of a long name', async () => {
    await client.put(`wide/${'segment-'.repeat(10)}end`, '');
    await open('?prefix=wide/');
    const name = await page.waitForSelector('.keys tbody th button');
    expect(await name.evaluate(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)).toBe(0);
  });

  it('starts a token at its prefix, or offers its prefixes', async () => {
    await client.put('a/key', 'of a');
    await open('', await tokenFor('one', 'a/'));
    await shows('.keys tbody', 'of a');
    await shows('.locks', 'No held lock has this prefix');
    expect(await texts('.notice')).toEqual([]);

    await open('', await tokenFor('two', 'a/', 'b/'));
    await shows('.token-prefixes button', /^a\/\|b\/\|a\/\|b\/$/);
    expect(await texts('.notice')).toEqual([]);
    await press('.keys', 'a/');
    await shows('.keys tbody', 'of a');
  });
});
