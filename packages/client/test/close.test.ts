/** What `close` lets finish, what it ends, and when it releases locks. */
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import type { Client } from '../src/index.ts';
import { collect, refusal, sharedCluster } from './shared-cluster.ts';

const cluster = await sharedCluster();
const other = cluster.client;
const LONG = { ttlMs: 600_000 };
const PATIENT = { timeoutMs: 600_000 };

function gate(): { opened: Promise<void>; open: () => void } {
  let open = (): void => undefined;
  return { opened: new Promise((resolve) => (open = resolve)), open: () => open() };
}

async function isHeld(name: string): Promise<boolean> {
  return (await other.mutex(name).state()).holders.length > 0;
}

async function cutOff(): Promise<Client> {
  const client = await cluster.connect();
  await client.put('cut-off', 'before');
  cluster.partition([client]);
  onTestFinished(() => cluster.heal());
  return client;
}

it.each<[string, (client: Client) => PromiseLike<void>]>([
  ['close', (client) => client.close()],
  ['asyncDispose', (client) => client[Symbol.asyncDispose]()],
])('%s lets started calls finish, also those of several steps', async (name, close) => {
  const client = await cluster.connect();
  const lease = await client.lease(LONG);
  const schema = {
    '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => Promise.resolve({ value }) },
  } as const;
  const bucket = client.bucket(name, { schema });
  await Promise.all(Array.from({ length: 500 }, (_, index) => other.put(`${name}-scanned/${index}`, '')));
  await other.put(`${name}-deleted/1`, '');
  const started = Promise.all([
    collect(client.keys({ prefix: `${name}-scanned/` })),
    client.put(`${name}/put`, '1'),
    client.put(`${name}/signal`, '1', { signal: new AbortController().signal }),
    client.put(`${name}-leased`, '1', { lease }),
    client.atomic().put(`${name}/atomic`, '1').commit(),
    client.transaction(async (tx) => void tx.put(`${name}/tx`, (await tx.get(`${name}/tx`))?.text ?? '1')),
    client.deletePrefix(`${name}-deleted/`),
    bucket.put('validated', 1),
    ...[1, 2, 3].map(() => bucket.update('updated', (count) => Number(count ?? 0) + 1)),
  ]);
  await close(client);
  expect((await started)[0]).toHaveLength(500);
  expect(await other.count({ prefix: `${name}/` })).toBe(6);
  expect(await other.get(`${name}/updated`)).toMatchObject({ text: '3' });
});

it('close refuses new calls and ends watches and waits, while a started call finishes', async () => {
  const client = await cluster.connect();
  await other.mutex('taken', LONG).acquire();
  const { opened, open } = gate();
  const slow = client.transaction(() => opened);
  const watch = client.watch({ key: 'quiet' });
  await watch.ready;
  const waits = Promise.allSettled([client.mutex('taken').acquire(), client.waitFor('quiet', () => false)]);
  const closing = client.close(PATIENT);
  const late = await Promise.allSettled([
    client.put('late', ''),
    client.get('late'),
    client.bucket('late').update('k', () => 1),
    client.atomic().put('late', '').commit(),
    client.scan().next(),
    client.lease(LONG),
    client.leases.list(),
  ]);
  for (const result of [...late, ...(await waits)]) expect(result).toMatchObject({ reason: refusal('closed') });
  expect(await watch.next()).toMatchObject({ done: true });
  open();
  await Promise.all([slow, closing]);
});

it('waits for a scan whose consumer awaits other work between items', async () => {
  const client = await cluster.connect();
  await Promise.all(Array.from({ length: 300 }, (_, index) => other.put(`paused/${index}`, '')));
  const seen: string[] = [];
  let closing: Promise<void> | undefined;
  for await (const { keyText } of client.keys({ prefix: 'paused/' })) {
    closing ??= client.close(PATIENT).then(() => void seen.push('closed'));
    await setImmediate();
    await setImmediate();
    seen.push(keyText);
  }
  await closing;
  expect(seen.indexOf('closed')).toBe(300);
});

it('does not wait for an abandoned scan', async () => {
  const client = await cluster.connect();
  await client.put('abandoned', '');
  await client.scan().next();
  await client.close(PATIENT);
});

it("close aborts a lock's signal, and releases the lock only after its callback ends", async () => {
  const client = await cluster.connect();
  const entered = gate();
  const running = client.mutex('{job}', LONG).run(async (held) => {
    entered.open();
    await once(held.signal, 'abort');
    expect(held.signal.reason).toMatchObject({ code: 'closed' });
    await client.put('{job}/checkpoint', 'saved', { guard: held });
    await client.put('{job}/leased', 'saved', { lease: held.lease });
    return isHeld('{job}');
  });
  await entered.opened;
  await client.close(PATIENT);
  expect(await running).toBe(true);
  expect(await isHeld('{job}')).toBe(false);
});

it('close does not release a lock whose callback outlasts the grace period', async () => {
  const client = await cluster.connect();
  const [entered, finish] = [gate(), gate()];
  const running = client.mutex('outlasted', LONG).run(() => {
    entered.open();
    return finish.opened;
  });
  await entered.opened;
  const closing = client.close({ timeoutMs: 20 });
  await expect(client.get('outside')).rejects.toMatchObject(refusal('closed'));
  await closing;
  finish.open();
  await expect(running).rejects.toMatchObject({ code: 'lock-lost', cause: { code: 'closed' } });
  expect(await isHeld('outlasted')).toBe(true);
});

it("close awaited in a lock's callback finishes other calls, and releases the lock later", async () => {
  const client = await cluster.connect();
  const seen = await client.mutex('awaited', LONG).run(async () => {
    let isWritten = false;
    void client.put('awaited', '').then(() => (isWritten = true));
    await client.close(PATIENT);
    return { isWritten, isHeld: await isHeld('awaited') };
  });
  expect(seen).toEqual({ isWritten: true, isHeld: true });
  await client.close();
  expect(await isHeld('awaited')).toBe(false);
});

it("close finishes a write started by a lock's abort listener", async () => {
  const client = await cluster.connect();
  const held = await client.mutex('listener', LONG).acquire();
  held.signal.addEventListener('abort', () => void client.put('farewell', 'written'));
  await client.close();
  expect(await other.get('farewell')).toMatchObject({ text: 'written' });
});

it("close can be called from a lock's callback, and again from its abort listener", async () => {
  const client = await cluster.connect();
  const closings: Promise<void>[] = [];
  await client.mutex('inside', LONG).run(({ signal }) => {
    signal.addEventListener('abort', () => void closings.push(client.close()));
    closings.push(client.close(PATIENT));
  });
  expect(await Promise.all(closings)).toHaveLength(2);
  expect(await isHeld('inside')).toBe(false);
});

it('fails a started write when the grace period ends', async () => {
  const client = await cutOff();
  const write = expect(client.put('cut-off', 'after', PATIENT)).rejects.toMatchObject({
    code: 'closed',
    outcome: 'unknown',
  });
  await client.close({ timeoutMs: 50 });
  await write;
});

it('closes at once with force, also during a graceful close', async () => {
  const client = await cutOff();
  const write = expect(client.put('cut-off', 'after', PATIENT)).rejects.toMatchObject({ code: 'closed' });
  await Promise.all([client.close(PATIENT), client.close({ force: true }), write]);
});

it('close refuses an invalid timeout, and ignores a signal name as its argument', async () => {
  const client = await cluster.connect();
  await expect(client.close({ timeoutMs: -1 })).rejects.toMatchObject(refusal('bad-request'));
  await client.close('SIGTERM' as never);
});
