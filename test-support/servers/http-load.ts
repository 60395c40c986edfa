/**
 * HTTP clients that use the nodes in turn. The history of their reads and writes must be linearizable, and an `add`
 * that is retried at another node with its Idempotency-Key must count once.
 */
import { expect } from 'vitest';
import type { Cluster } from './cluster.ts';
import { until, WAIT_MS_MAX } from './deadline.ts';
import type { LoadClient } from './load.ts';
import { Load } from './load.ts';
import type { Workload } from './fault-run.ts';
import { Workers } from './workers.ts';

const THINK_MS = 20;

/** Sends each request to the next node, dead or alive. Rejects unless the status is 2xx or 404. */
function roundRobin(cluster: Cluster, first: number) {
  let sent = first;
  return async (method: string, path: string, init: RequestInit = {}) => {
    const { host, port } = cluster.address(sent++ % cluster.nodes.length);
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

export function startHttpLoad(cluster: Cluster): Workload {
  const places = [...cluster.nodes.keys()];
  const clients = [...places, ...places].map((place) => loadClientOf(roundRobin(cluster, place)));
  const load = new Load(cluster.bench, clients, { pauseMs: THINK_MS });

  const send = roundRobin(cluster, 0);
  const add = async (n: number) =>
    (JSON.parse((await retried(send, `add-${n}`, 'POST', 'add/counter')).text) as { value: string }).value;
  const counting = new Workers(cluster.bench);
  // Each add goes to at least two nodes, as if its first reply had been lost.
  counting.repeat('add', THINK_MS, async (n) => expect([await add(n), await add(n)]).toEqual([`${n}`, `${n}`]));

  return {
    progress: async () => void (await Promise.all([load.progressOfEach(), counting.progress()])),
    async check() {
      await Promise.all([load.stop(), counting.stop()]);
      load.expectLinearizable();
      // The first result has outlasted every fault.
      expect(await add(1)).toBe('1');
      expect((await send('GET', 'kv/counter')).text).toBe(`${counting.steps.get('add')}`);
    },
  };
}
