/** What the key editor reports when a proxy, and not the node, answers. */
import { expect, it } from 'vitest';
import { checked, explainWriteError, statusOf } from '../../src/app/api-errors.ts';

const answer = (status: number, type: string, body: string): Promise<Response> =>
  checked(new Response(body, { status, headers: { 'content-type': type } }));

it.each<[number, RegExp]>([
  [200, /may have been applied: a proxy answered with a page of its own/],
  [403, /^Nothing was written: a proxy answered with HTTP status 403/],
  [413, /^Nothing was written: a proxy refused the value as too large/],
  [502, /may have been applied: a proxy answered with HTTP status 502/],
  [503, /may have been applied: a proxy answered with HTTP status 503/],
  [504, /may have been applied: a proxy answered with HTTP status 504/],
])("a proxy's HTML page with status %i is explained with the write's outcome", async (status, message) => {
  expect(await answer(status, 'text/html', '<html></html>').catch(explainWriteError)).toMatch(message);
});

it("only the node's 404 means that a key is absent", async () => {
  expect(await answer(404, 'text/html', '<html></html>').catch(statusOf)).toBeUndefined();
  expect(await answer(404, 'application/json', '{"error":"the key does not exist"}').catch(statusOf)).toBe(404);
});

it('a refused origin is not blamed on the token', async () => {
  const refused = answer(403, 'application/json', '{"error":"cross-origin requests are not allowed"}');
  expect(await refused.catch(explainWriteError)).toMatch(/^Nothing was written: cross-origin/);
});

it('a write that a quota refuses is known not to be applied', async () => {
  const refused = answer(507, 'application/json', '{"error":"over its quota"}');
  expect(await refused.catch(explainWriteError)).toBe('Nothing was written: over its quota');
});
