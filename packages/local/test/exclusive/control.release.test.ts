/** The tests share one `kvorum local`, and each continues where the previous one ended. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { connect } from '@kvorum/client';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { blockStorage, describePage, launchChromium } from '@kvorum/test-support/browser/chromium';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { LOAD_PREFIX } from '../../src/control/demo-load.ts';
import type { ControlState } from '../../src/control/protocol.ts';
import { TOKEN_HEADER } from '../../src/control/protocol.ts';

const kvorum = fileURLToPath(new URL('../../../kvorum/bin/kvorum.js', import.meta.url));
const WAIT = { timeout: 60_000 };

async function startLocal(cwd: string) {
  const child = spawn(process.execPath, [kvorum, 'local', '-p', '0'], { cwd });
  const closed = once(child, 'close');
  const output = { stdout: '', stderr: '' };
  child.stdout.on('data', (chunk: Buffer) => (output.stdout += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (output.stderr += chunk.toString()));
  const link = /^Dashboard: (http:\/\/127\.0\.0\.1:\d+)\/ui\/#control=([0-9a-f]{32})$/m;
  while (!link.test(output.stderr)) {
    await Promise.race([once(child.stderr, 'data'), closed.then(() => Promise.reject(new Error(output.stderr)))]);
  }
  const [, origin = '', token = ''] = link.exec(output.stderr) ?? [];
  return { child, closed, output, origin, token };
}

describe.runIf(isPosix)('the dashboard of kvorum local', () => {
  let directory: string;
  let local: Awaited<ReturnType<typeof startLocal>>;

  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'kvorum-control-'));
    local = await startLocal(directory);
  }, WAIT.timeout);

  afterAll(async () => {
    local.child.stdin.end();
    await local.closed;
    rmSync(directory, { recursive: true, force: true });
  }, WAIT.timeout);

  /** Unlike fetch, it can set Host. */
  async function send(method: string, target: string, headers: Record<string, string> = {}, origin = local.origin) {
    const sent = request(`${origin}${target}`, { method, headers, agent: false }).end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return { status: response.statusCode, body: await text(response) };
  }

  const withToken = () => ({ [TOKEN_HEADER]: local.token });
  const post = (route: string) => send('POST', `/control/${route}`, withToken());
  const act = async (route: string) => expect(await post(route)).toMatchObject({ status: 200 });
  const state = async () => JSON.parse((await send('GET', '/control/state', withToken())).body) as ControlState;
  const states = async () => (await state()).nodes.map((node) => node.state).join(' ');
  const addresses = async () => (await state()).nodes.map(({ address }) => address);
  const fileOf = (node: string, name: string) => path.join(directory, '.kvorum', 'local', node, name);
  const pidOf = (node: string) => Number(/\d+/.exec(readFileSync(fileOf(node, 'LOCK'), 'utf8'))?.[0]);
  const lockedNodes = () => readdirSync(fileOf('.', '.')).filter((node) => existsSync(fileOf(node, 'LOCK')));

  test('"dashboard" prints the link again', async () => {
    local.child.stdin.write('dashboard\n');
    await expect.poll(() => local.output.stdout, WAIT).toBe(`${local.origin}/ui/#control=${local.token}\n`);
    local.output.stdout = '';
  });

  test('every control route needs the token', async () => {
    const wrong = [{}, ...['', 'é', '0'.repeat(32), `${local.token}0`].map((token) => ({ [TOKEN_HEADER]: token }))];
    for (const headers of wrong) {
      expect((await send('GET', '/control/state', headers)).status).toBe(403);
      for (const route of ['nodes', 'nodes/n1/kill', 'load/start', `nodes/n1/kill?control=${local.token}`])
        expect((await send('POST', `/control/${route}`, headers)).status).toBe(403);
    }
    expect(await states()).toBe('running running running');
    expect((await state()).load.running).toBe(false);
  });

  test.each(['/control/nodes/n1/kill', '/v1/kv/a', '/ui/'])('%s refuses other hosts and origins', async (target) => {
    expect((await send('POST', target, { ...withToken(), host: 'other.example' })).status).toBe(421);
    expect((await send('POST', target, { ...withToken(), origin: 'http://other.example' })).status).toBe(403);
  });

  test('unknown nodes, wrong methods and impossible actions are refused', async () => {
    expect((await post('nodes/n9/kill')).status).toBe(404);
    expect((await post('nodes/n1/constructor')).status).toBe(404);
    expect((await send('GET', '/control/nodes/n1/kill', withToken())).status).toBe(405);
    expect((await post('nodes/n1/resume')).status).toBe(409);
  });

  test("serves the controls on its own port, and not on a node's", async () => {
    const scriptAt = async (origin: string) => {
      const name = /main-\w+\.js/.exec((await send('GET', '/ui/', {}, origin)).body)?.[0];
      const { status, body } = await send('GET', `/ui/${name}`, {}, origin);
      expect(status).toBe(200);
      return body;
    };
    const node = `http://${(await addresses())[0]}`;
    expect(await scriptAt(local.origin)).toContain(TOKEN_HEADER);
    expect(await scriptAt(node)).not.toContain(TOKEN_HEADER);
    expect((await send('GET', '/control/state', withToken(), node)).status).toBe(404);
    expect((await send('POST', '/control/nodes/n1/kill', withToken(), node)).status).toBe(404);
  });

  test('a node killed from the dashboard stays down, while one that crashes is restarted', async () => {
    await act('nodes/n1/kill');
    const pid = pidOf('n2');
    process.kill(pid, 'SIGKILL');
    await expect.poll(() => pidOf('n2'), WAIT).toSatisfy((next: number) => next > 0 && next !== pid);
    expect(await states()).toBe('down running running');
    expect(local.output.stderr).not.toMatch(/^n1 .*restarting it/m);
  });

  test('the data routes work while any node runs', async () => {
    await act('nodes/n3/pause');
    await expect.poll(async () => (await send('GET', '/ui/api/cluster')).status, WAIT).toBe(200);
    await act('nodes/n2/pause');
    expect(await states()).toBe('down paused paused');
    expect((await send('GET', '/ui/api/cluster')).status).toBe(503);
    expect((await send('GET', '/ui/')).status).toBe(200);
    for (const route of ['n2/resume', 'n3/resume', 'n1/restart']) await act(`nodes/${route}`);
    const put = () =>
      fetch(`${local.origin}/v1/kv/city`, { method: 'PUT', body: 'Lund', headers: { origin: local.origin } });
    await expect.poll(async () => (await put()).ok, WAIT).toBe(true);
    expect(await send('GET', '/v1/kv/city')).toEqual({ status: 200, body: 'Lund' });
  });

  test('an event stream ends when its node is paused', async () => {
    const stream = await fetch(`${local.origin}/v1/watch?key=city`);
    expect(stream.status).toBe(200);
    const ended = expect(stream.text()).rejects.toThrow('terminated');
    for (const node of ['n1', 'n2', 'n3']) await act(`nodes/${node}/pause`);
    await ended;
    for (const node of ['n1', 'n2', 'n3']) await act(`nodes/${node}/resume`);
  });

  describePage('the control panel', () => {
    test('works once it has the token, which leaves the address bar and survives a reload', async () => {
      const browser = await launchChromium();
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      page.setDefaultTimeout(WAIT.timeout);
      await page.goto(`${local.origin}/ui/`);
      await page.waitForSelector('.control ::-p-text(token is missing)');
      await page.goto(`${local.origin}/ui/#control=${local.token}`);
      const click = (label: string) => page.locator(`[aria-label="${label}"][aria-disabled="false"]`).click();
      await click('Pause n1');
      await expect.poll(states, WAIT).toBe('paused running running');
      expect(page.url()).toBe(`${local.origin}/ui/`);
      await page.reload();
      await click('Resume n1');
      await expect.poll(states, WAIT).toBe('running running running');
      await page.locator('::-p-text(Start load)').click();
      await page.waitForSelector('.control ::-p-text(failed despite retries)');
      await act('load/stop');
    });

    test('works when storage is blocked', async () => {
      const browser = await launchChromium();
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      await blockStorage(page);
      await page.goto(`${local.origin}/ui/#control=${local.token}`);
      await expect.poll(() => page.$$('.nodes tbody tr'), WAIT).toHaveLength(3);
      await expect.poll(() => page.$$('[aria-label^="Pause n"][aria-disabled="false"]'), WAIT).toHaveLength(3);
    });
  });

  test('an added node receives replicas under load, and the load leaves no keys', async () => {
    await using client = await connect({ servers: await addresses(), tls: false, timeoutMs: WAIT.timeout });
    await client.put(`${LOAD_PREFIX}mine`, 'kept');
    await act('load/start');
    await expect.poll(() => client.count({ prefix: LOAD_PREFIX }), WAIT).toBeGreaterThan(1);
    await act('nodes');
    await expect.poll(async () => (await client.cluster.progress()).inProgress, WAIT).toBe(false);
    expect(client.layout?.groups.filter(({ members }) => members.includes(4)).length).toBeGreaterThan(0);
    await act('load/stop');
    expect((await state()).load.running).toBe(false);
    await expect.poll(() => client.count({ prefix: LOAD_PREFIX }), WAIT).toBe(1);
  });

  test('leaving the prompt stops every node, also a paused one; the token is in no log', async () => {
    await act('nodes/n4/pause');
    local.child.stdin.end('get city\n');
    expect(await local.closed).toEqual([0, null]);
    expect(local.output.stdout).toBe('Lund\n');
    expect(lockedNodes()).toEqual([]);
    for (const node of ['n1', 'n2', 'n3', 'n4'])
      expect(readFileSync(fileOf(node, 'server.log'), 'utf8')).not.toContain(local.token);
  });

  test('the next start has the added node and a new token', async () => {
    const { token } = local;
    local = await startLocal(directory);
    expect(local.token).not.toBe(token);
    await expect.poll(states, WAIT).toBe('running running running running');
  });

  test('a paused node ends when kvorum local is killed', async () => {
    await act('nodes/n2/pause');
    local.child.kill('SIGKILL');
    await expect.poll(lockedNodes, WAIT).toEqual([]);
  });
});
