/** What the key editor reports when a proxy, and not the node, answers. */
import { afterEach, expect, it, vi } from 'vitest';
import { explainWriteError, readKey, swapKey } from '../../src/app/keys/key-api.ts';

const KEY = Uint8Array.of(0x6b);

function answerWith(status: number, type: string, body: string): void {
  vi.stubGlobal('sessionStorage', { getItem: () => null });
  vi.stubGlobal('fetch', () => Promise.resolve(new Response(body, { status, headers: { 'content-type': type } })));
}

afterEach(() => vi.unstubAllGlobals());

it.each<[number, RegExp]>([
  [200, /may have been applied: a proxy answered with a page of its own/],
  [403, /^Nothing was written: a proxy answered with HTTP status 403/],
  [413, /^Nothing was written: a proxy refused the value as too large/],
  [502, /may have been applied: a proxy answered with HTTP status 502/],
  [503, /may have been applied: a proxy answered with HTTP status 503/],
  [504, /may have been applied: a proxy answered with HTTP status 504/],
])('a write that gets an HTML page with status %i', async (status, message) => {
  answerWith(status, 'text/html', '<html></html>');
  expect(await swapKey(KEY, undefined, KEY).catch(explainWriteError)).toMatch(message);
});

it("a proxy's 404 is not an absent key", async () => {
  answerWith(404, 'text/html', '<html></html>');
  await expect(readKey(KEY)).rejects.toThrow('a proxy answered');
});

it('a refused origin is not blamed on the token', async () => {
  answerWith(403, 'application/json', '{"error":"cross-origin requests are not allowed"}');
  expect(await swapKey(KEY, undefined, KEY).catch(explainWriteError)).toMatch(/^Nothing was written: cross-origin/);
});
