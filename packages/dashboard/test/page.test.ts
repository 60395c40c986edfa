import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { dashboardPage, isPageRequest } from '../src/index.ts';

const page = dashboardPage();
const server = createServer((request, response) => {
  if (isPageRequest(request)) page.serve(request, response);
  else response.writeHead(418).end();
});

beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => void server.close().closeAllConnections());

function get(path: string, headers: Record<string, string> = {}, method = 'GET'): Promise<Response> {
  return fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, {
    method,
    headers,
    redirect: 'manual',
  });
}

async function assets(): Promise<string[]> {
  const html = await (await get('/ui/')).text();
  return [...html.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, name]) => `/ui/${name}`);
}

test('the page and its assets are under 100 kB gzipped', async () => {
  const paths = ['/ui/', ...(await assets())];
  expect(paths).toHaveLength(4);
  let bytes = 0;
  for (const path of paths) {
    const { headers } = await get(path, { 'accept-encoding': 'gzip' });
    expect(headers.get('content-encoding')).toBe('gzip');
    bytes += Number(headers.get('content-length'));
  }
  expect(bytes).toBeLessThan(100_000);
});

test('the page is revalidated and may load nothing foreign; its assets are immutable', async () => {
  const { headers } = await get('/ui/?a=1');
  expect(headers.get('cache-control')).toBe('no-cache');
  expect(headers.get('content-security-policy')).toMatch(/^default-src 'none'(; [a-z-]+ '(self|none)')+$/);
  for (const path of await assets()) expect((await get(path)).headers.get('cache-control')).toContain('immutable');
});

test.each([
  ['gzip, br', 'br'],
  ['br;q=0, GZIP; q=0.5', 'gzip'],
  ['identity', null],
])('the page is served in an encoding that "Accept-Encoding: %s" allows', async (accepted, encoding) => {
  const response = await get('/ui/', { 'accept-encoding': accepted });
  expect(response.headers.get('content-encoding')).toBe(encoding);
  expect(await response.text()).toMatch(/^<!doctype html>/);
});

test("/ui and a browser's / redirect to the page", async () => {
  for (const response of [await get('/ui'), await get('/', { accept: 'text/html,*/*' })])
    expect([response.status, response.headers.get('location')]).toEqual([302, './ui/']);
});

test.each([
  ['GET', '/', 418],
  ['GET', '/uix', 418],
  ['GET', '/ui/api/cluster', 418],
  ['GET', '/ui/..%2F..%2Fpage.js', 404],
  ['GET', '/ui/index.html.gz', 404],
  ['GET', '/ui/%', 404],
  ['HEAD', '/ui/licenses.txt', 200],
  ['POST', '/ui/', 405],
])('%s %s gives %i', async (method, path, status) => {
  expect((await get(path, {}, method)).status).toBe(status);
});
