/** A token that has used up the memory for large bodies gives way to another token. */
import { once } from 'node:events';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { request } from 'node:http';
import { startTestCluster } from '@kvorum/testing/cluster';
import { expect, it, onTestFinished } from 'vitest';
import { route } from '../src/index.ts';
import { serveApi } from './support/test-api.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const [GREEDY, MODEST] = [{ authorization: 'Bearer greedy' }, { authorization: 'Bearer modest' }];

async function serve(httpBufferedBytesMax: number) {
  const cluster = await startTestCluster();
  const large = route({
    method: 'GET',
    path: '/large/{mib}',
    id: 'large',
    summary: '',
    responses: {},
    handle: ({ name }) => ({ status: 200, headers: {}, body: new Uint8Array(Number(Buffer.from(name)) * MIB) }),
  });
  const credentials = [GREEDY.authorization, MODEST.authorization];
  const api = await serveApi(cluster, { credentials, routes: [large], limits: { httpBufferedBytesMax } });
  onTestFinished(async () => {
    await api.close();
    await cluster.close();
  });
  const start = (method: string, path: string): ClientRequest =>
    request(`${api.url}${path}`, { method, headers: GREEDY }).on('error', () => undefined);
  return { api, start };
}

it('takes the memory of unfinished uploads', async () => {
  const { api, start } = await serve(128 * KIB);
  const uploads = Array.from({ length: 5 }, () => start('PUT', '/v1/kv/k'));
  for (const upload of uploads) upload.write(new Uint8Array(32 * KIB));
  const [refusal] = (await Promise.race(uploads.map((upload) => once(upload, 'response')))) as [IncomingMessage];
  expect(refusal.statusCode).toBe(503);
  const answer = await api.send('PUT', '/v1/kv/k', { headers: MODEST, body: new Uint8Array(40 * KIB) });
  expect(answer.status).toBe(200);
});

it('takes the memory of unread replies', async () => {
  const { api, start } = await serve(32 * MIB);
  await once(start('GET', '/large/32').end(), 'response');
  expect((await api.send('GET', '/large/1', { headers: MODEST })).status).toBe(200);
});
