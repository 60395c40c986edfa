/**
 * HTTP clients of real servers that are killed in turn. The history of their reads and writes is linearizable, and an `add` that is
 * retried at another node with its Idempotency-Key counts once.
 */
import { expect, it } from 'vitest';
import { sharedBench } from './support/bench.ts';
import { Cluster } from './support/cluster.ts';
import { until, WAIT_MS_MAX } from './support/deadline.ts';
import type { LoadClient } from './support/load.ts';
import { Load } from './support/load.ts';

const PLACES = [0, 1, 2];
const OPERATIONS_PER_PHASE = 60;

const bench = sharedBench();

/** Sends each request to the next node, dead or alive. Rejects unless the status is 2xx or 404. */
function roundRobin(cluster: Cluster, first: number) {
  let sent = first;
  return async (method: string, path: string, init: RequestInit = {}) => {
    const { host, port } = cluster.address(sent++ % PLACES.length);
    const signal = AbortSignal.timeout(WAIT_MS_MAX);
    const response = await fetch(`http://${host}:${port}/v1/${path}`, { ...init, method, signal });
    const text = await response.text();
    if (!response.ok && response.status !== 404) throw new Error(`${response.status} ${text}`);
    return { isFound: response.ok, text, version: Number(response.headers.get('etag')?.slice(1, -1)) };
  };
}

function loadClientOf(send: ReturnType<typeof roundRobin>): LoadClient {
  return {
    put: async (key, body) => (await retried(send, `put-${body}`, 'PUT', `kv/${key}`, body)).version,
    get: async (key) => {
      const { isFound, text, version } = await send('GET', `kv/${key}`);
      return isFound ? { value: text, version } : undefined;
    },
  };
}

/** Repeats a write at one node after another until it succeeds. */
function retried(send: ReturnType<typeof roundRobin>, key: string, method: string, path: string, body?: string) {
  const init = { headers: { 'Idempotency-Key': key }, body: body ?? null };
  return until(`reply to ${method} ${path}`, WAIT_MS_MAX, () => send(method, path, init));
}

it('is linearizable under kills, and counts a retried add once', async () => {
  const cluster = await Cluster.form(bench, PLACES.length);
  const clients = [...PLACES, ...PLACES].map((place) => loadClientOf(roundRobin(cluster, place)));
  const load = new Load(bench, clients);

  const send = roundRobin(cluster, 0);
  const add = async (n: number) =>
    (JSON.parse((await retried(send, `add-${n}`, 'POST', 'add/counter')).text) as { value: string }).value;
  const sums: string[] = [];
  let isCounting = true;
  // Each add goes to at least two nodes, as if its first reply had been lost.
  const counting = (async () => {
    for (let n = 1; isCounting; n += 1) sums.push(await add(n), await add(n));
  })();

  try {
    for (const place of PLACES) {
      await load.progress(OPERATIONS_PER_PHASE);
      await cluster.server(place).end('SIGKILL');
      await load.progress(OPERATIONS_PER_PHASE);
      cluster.start(place);
      await cluster.healthy();
    }
  } finally {
    isCounting = false;
    await Promise.all([load.stop(), counting]);
  }

  load.expectLinearizable();
  expect(sums).toEqual(sums.map((_, index) => `${Math.floor(index / 2) + 1}`));
  // Every node has restarted since the first add.
  expect(await add(1)).toBe('1');
  expect((await send('GET', 'kv/counter')).text).toBe(sums.at(-1));
});
