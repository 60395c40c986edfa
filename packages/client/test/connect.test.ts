import { buffer } from 'node:stream/consumers';
import { ManualClock } from '@kvorum/testing';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { until } from '@kvorum/test-support/until';
import { backgroundClock } from '../src/adapters/system-clock.ts';
import {
  COMMAND_BYTES_PER_REQUEST_MAX,
  COMMANDS_PER_REQUEST_MAX,
  defaultLimits as limits,
  formatAddress,
  KvorumError,
} from '@kvorum/common';
import type { Client, ConnectionEvent, ScanOptions } from '../src/index.ts';
import { connect, createClient } from '../src/index.ts';
import { formatToken } from '../src/calls/options/session-token.ts';
import { ClientCore, defaultClientTimings } from '../src/core/index.ts';

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function start(): Promise<{ server: FakeServer; client: Client }> {
  const server = await FakeServer.start();
  cleanups.push(() => server.stop());
  const client = await connect({ servers: server.name });
  cleanups.push(() => client.close());
  return { server, client };
}

async function failure(promise: Promise<unknown>): Promise<KvorumError> {
  const error: unknown = await promise.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(KvorumError);
  return error as KvorumError;
}

describe('a cluster below version 8', () => {
  async function startUnfinalized(): Promise<{ server: FakeServer; client: Client }> {
    const server = Object.assign(await FakeServer.start(), { clusterVersion: 7 });
    cleanups.push(() => server.stop());
    const client = await connect({ servers: server.name });
    cleanups.push(() => client.close());
    return { server, client };
  }

  test.each<[string, (client: Client) => Promise<unknown>]>([
    ['put', (client) => client.put('a', '1')],
    ['get', (client) => client.get('a')],
    ['count', (client) => client.count()],
    ['watch', (client) => client.watch({ key: 'a' })[Symbol.asyncIterator]().next()],
    ['backup', (client) => buffer(client.backup())],
    ['tokens.list', (client) => client.tokens.list()],
  ])('gets no %s, and the error names both releases and the finalize', async (_name, call) => {
    const { server, client } = await startUnfinalized();
    const error = await failure(call(client));
    expect(error).toMatchObject({ code: 'unsupported-version', outcome: 'not-applied' });
    expect(error.message).toMatch(/release 0\.7.*release 0\.9.*"kvorum cluster finalize"/);
    expect(server.requests.filter(({ body }) => !['layout', 'status', 'cancel'].includes(body.type))).toEqual([]);
  });

  test('serves the first call after another program has finalized it', async () => {
    const { server, client } = await startUnfinalized();
    await failure(client.put('a', '1'));
    server.clusterVersion = 8;
    await client.put('a', '2');
    expect(await client.get('a')).toMatchObject({ text: '2' });
    expect(client.layout?.clusterVersion).toBe(8);
  });
});

describe('operations', () => {
  test('put, get, cas and delete return their results with versions and the serving node', async () => {
    const { client } = await start();
    const served = { node: 1, ballot: 2, revision: 3, group: 1, level: 'linearizable', ageMs: 0 };
    expect(await client.get('a')).toBeUndefined();
    expect(await client.put('a', 'eins')).toEqual({ version: 1, served });
    const found = await client.get('a');
    expect(found).toMatchObject({ text: 'eins', version: 1, served });
    expect(found?.value.constructor).toBe(Uint8Array);
    expect(await client.cas('a', { expected: 'eins' }, 'zwei')).toEqual({ applied: true, version: 2, served });
    expect(await client.cas('a', { expected: null }, 'drei')).toEqual({
      applied: false,
      version: 2,
      value: new Uint8Array(Buffer.from('zwei')),
      text: 'zwei',
      served,
    });
    expect(await client.cas('a', { expectedVersion: 2 }, 'drei')).toMatchObject({ applied: true, version: 3 });
    expect(await client.cas('b', { expected: undefined }, new Uint8Array())).toMatchObject({ applied: true });
    expect((await client.get('b'))?.value).toEqual(new Uint8Array());
    expect(await client.delete('a')).toMatchObject({ existed: true });
    expect(await client.delete('a')).toMatchObject({ existed: false });
  });

  test('scan, keys, count and getMany return the selected keys, and invalid scan options are refused', async () => {
    const { client } = await start();
    for (const name of ['b/1', 'b/2', 'a', 'c']) await client.put(name, `of ${name}`);
    const read = async (entries: AsyncIterable<{ key: Uint8Array; text?: string }>): Promise<unknown[]> => {
      const seen = [];
      for await (const { key, text } of entries) seen.push([Buffer.from(key).toString(), text]);
      return seen;
    };
    expect(await read(client.scan({ prefix: 'b/' }))).toEqual([
      ['b/1', 'of b/1'],
      ['b/2', 'of b/2'],
    ]);
    expect(await read(client.keys({ from: 'b', reverse: true, limit: 2 }))).toEqual([
      ['c', undefined],
      ['b/2', undefined],
    ]);
    expect(await read(client.keys({ prefix: 'b/', from: 'b/2', to: 'z' }))).toEqual([['b/2', undefined]]);
    const namesOf = async (options: ScanOptions): Promise<string> => {
      const names = [];
      for await (const { keyText } of client.keys(options)) names.push(keyText);
      return names.join(' ');
    };
    expect(await namesOf({ cursor: 'b/1' })).toBe('b/2 c');
    expect(await namesOf({ cursor: 'b/1', prefix: 'b/' })).toBe('b/2');
    expect(await namesOf({ cursor: 'a', from: 'b/2' })).toBe('b/2 c');
    expect(await namesOf({ cursor: 'b/2', reverse: true })).toBe('b/1 a');
    expect(await namesOf({ cursor: 'c', to: 'b/2', reverse: true })).toBe('b/1 a');
    expect(await namesOf({ cursor: 'c' })).toBe('');
    await expect(namesOf({ cursor: '' })).rejects.toMatchObject({ code: 'bad-request' });
    expect([await client.count(), await client.count({ to: 'b' })]).toEqual([4, 1]);
    expect((await client.getMany(['c', 'd', 'a'])).map((found) => found?.text)).toEqual(['of c', undefined, 'of a']);
    await expect(read(client.scan({ limit: -1 }))).rejects.toMatchObject({ code: 'bad-request' });
    await expect(read(client.scan({ prefix: 1 as never }))).rejects.toMatchObject({ code: 'bad-request' });
  });

  test('add sums 64-bit integers, and refuses fractional, unsafe or oversized deltas', async () => {
    const { client } = await start();
    expect(await client.add('n', 2)).toMatchObject({ value: 2n, version: 1 });
    expect(await client.add('n', 2n ** 62n)).toMatchObject({ value: 2n ** 62n + 2n });
    expect((await client.get('n'))?.text).toBe((2n ** 62n + 2n).toString());
    await expect(client.add('n', 1.5)).rejects.toMatchObject({ code: 'bad-request', outcome: 'not-applied' });
    await expect(client.add('n', 2 ** 60)).rejects.toMatchObject({ code: 'bad-request' });
    await expect(client.add('n', 2n ** 63n)).rejects.toMatchObject({ code: 'bad-request' });
  });

  test('binary values round-trip, and their text has U+FFFD for invalid UTF-8', async () => {
    const { client } = await start();
    const bytes = Uint8Array.of(0xff, 0, 0x61);
    await client.put(bytes, bytes);
    const found = await client.get(bytes);
    expect(found?.value).toEqual(bytes);
    expect(found?.text).toBe('\ufffd\0a');
  });

  test('JSON and copies of a result hold its text', async () => {
    const { client } = await start();
    await client.put('a', 'Göteborg');
    const found = await client.get('a');
    expect(JSON.parse(JSON.stringify(found))).toMatchObject({ text: 'Göteborg', version: 1 });
    expect({ ...found }.text).toBe('Göteborg');
    const mismatch = await client.cas('a', { expected: 'x' }, 'y');
    expect(JSON.parse(JSON.stringify(mismatch))).toMatchObject({ applied: false, text: 'Göteborg', version: 1 });
    expect(await client.cas('b', { expected: 'x' }, 'y')).toMatchObject({ applied: false, text: undefined });
    expect(JSON.parse(JSON.stringify(await client.add('n', 2n ** 62n)))).toMatchObject({
      value: '4611686018427387904',
    });
    for await (const entry of client.scan({ prefix: 'a' }))
      expect(JSON.parse(JSON.stringify(entry))).toMatchObject({ keyText: 'a', text: 'Göteborg' });
    for await (const entry of client.keys({ prefix: 'a' }))
      expect(JSON.parse(JSON.stringify(entry))).toMatchObject({ keyText: 'a' });
  });

  test('results with long values share one getter function for their text', async () => {
    const { client } = await start();
    await client.put('a', 'Göteborg'.repeat(100));
    const getterOf = (found: object = {}): unknown =>
      Reflect.get(Object.getOwnPropertyDescriptor(found, 'text') ?? {}, 'get');
    const getters = [getterOf(await client.get('a')), getterOf(await client.get('a'))];
    expect(getters[0]).toBeTypeOf('function');
    expect(getters[1]).toBe(getters[0]);
  });

  test('changing the array after calling put does not change the stored value', async () => {
    const { client } = await start();
    const value = Uint8Array.of(1);
    const written = client.put('a', value);
    value[0] = 2;
    await written;
    expect((await client.get('a'))?.value).toEqual(Uint8Array.of(1));
  });

  test('requests of one turn travel in one frame', async () => {
    const { server, client } = await start();
    await client.put('a', '1');
    const before = server.frames.length;
    await Promise.all(Array.from({ length: 1000 }, (_, i) => client.put(`k${i}`, 'v')));
    expect(server.frames.slice(before)).toHaveLength(1);
  });

  test('small commands of one turn are batched up to the limit, and a large one is sent alone', async () => {
    const { server, client } = await start();
    await client.put('a', '1');
    const before = server.requests.length;
    // Only commands with similar deadlines share a request, so a pause of the process must not show.
    const frozen = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
    const small = Array.from({ length: COMMANDS_PER_REQUEST_MAX + 1 }, (_, i) => client.put(`k${i}`, 'v'));
    const large = client.put('large', new Uint8Array(COMMAND_BYTES_PER_REQUEST_MAX));
    const deleted = client.delete('a');
    frozen.mockRestore();
    await Promise.all([...small, large, deleted]);
    const counts = server.requests.slice(before).map(({ body }) => {
      return body.type === 'group' && body.request.type === 'execute' ? body.request.commands.length : 0;
    });
    expect(counts).toEqual([COMMANDS_PER_REQUEST_MAX, 1, 1, 1]);
  });

  test('onServed is called for a get of an absent key', async () => {
    const { client } = await start();
    const told: unknown[] = [];
    await client.get('a', { onServed: (served) => told.push(served) });
    expect(told).toEqual([{ node: 1, ballot: 2, revision: 3, group: 1, level: 'linearizable', ageMs: 0 }]);
  });
});

describe('invalid input and connection failures', () => {
  test.each([
    [(client: Client) => client.get(''), 'bad-request', 'the key is empty'],
    [(client: Client) => client.get('k'.repeat(1025)), 'too-large', '1025 bytes; the limit is 1024'],
    [(client: Client) => client.get('ö'.repeat(513)), 'too-large', '1026 bytes'],
    [(client: Client) => client.get(5 as unknown as string), 'bad-request', 'got the number 5'],
    [(client: Client) => client.get(undefined as unknown as string), 'bad-request', 'got undefined'],
    [(client: Client) => client.put('a', null as unknown as string), 'bad-request', 'the value must be'],
    [(client: Client) => client.put('a', [1] as unknown as string), 'bad-request', 'an instance of Array'],
    [(client: Client) => client.put('a', new Uint8Array(limits.valueBytesMax + 1)), 'too-large', '1048577 bytes'],
    [(client: Client) => client.cas('a', {} as { expected: string }, 'b'), 'bad-request', 'either { expected }'],
    [(client: Client) => client.cas('a', undefined as unknown as { expected: string }, 'b'), 'bad-request', 'either'],
    [
      (client: Client) => client.cas('a', { expectedVersion: -1 }, 'b'),
      'bad-request',
      'a version must be a non-negative integer',
    ],
    [(client: Client) => client.get('a', { timeoutMs: 0 }), 'bad-request', 'timeoutMs must be a number above 0'],
    [(client: Client) => client.get('a', { timeoutMs: NaN }), 'bad-request', 'timeoutMs must be'],
  ] as const)('an invalid call is rejected as not applied: %s', async (call, code, message) => {
    const client = createClient();
    const error = await failure(call(client));
    expect(error).toMatchObject({ code, outcome: 'not-applied' });
    expect(error.message).toContain(message);
    await client.close();
  });

  test.each([
    [{ servers: 'no where' }, '"no where" is not an address'],
    [{ servers: [] }, 'servers is empty'],
    [{ servers: 7 as unknown as string }, 'a server must be a "HOST:PORT" string'],
    [{ timeoutMs: -1 }, 'timeoutMs must be'],
    [{ localPort: 70000 }, 'localPort must be a port'],
  ])('connect rejects the options %j', async (options, message) => {
    expect((await failure(connect(options))).message).toContain(message);
  });

  test('a key and a value of the maximum size round-trip', async () => {
    const { client } = await start();
    const value = new Uint8Array(limits.valueBytesMax).fill(7);
    await client.put('k'.repeat(1024), value);
    const found = await client.get('k'.repeat(1024));
    // A million numbers one by one take the test library half a minute on a busy machine.
    expect(Buffer.compare(found?.value ?? new Uint8Array(), value)).toBe(0);
  });

  test('a refused connection fails as unavailable, with the address and the cause', async () => {
    const gone = await FakeServer.start();
    await gone.stop();
    const error = await failure(connect({ servers: gone.name, timeoutMs: 5000, giveUpRefusedMs: 50 }));
    expect(error).toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
    expect(error.message).toBe(`no answer from ${gone.name}: connection refused`);
  });

  describe('servers of another protocol version', () => {
    // Longer than a test may take, so a client that waits for its deadline fails the test.
    const timeoutMs = 3_600_000;

    const tooOld =
      'the server runs release 0.6, which is too old for a client of release 0.9; upgrade the server to 0.8 or later';

    async function older(): Promise<FakeServer> {
      const refusal = 'this server speaks client protocol 10 to 15, you offered 17, 16; upgrade this server';
      const server = await FakeServer.start({ httpStatus: '426 Upgrade Required', refusal });
      cleanups.push(() => server.stop());
      return server;
    }

    test('connect fails at once, and names both releases', async () => {
      const [one, two] = [await older(), await older()];
      const error = await failure(connect({ servers: `${one.name},${two.name}`, timeoutMs }));
      expect(error).toMatchObject({ code: 'unsupported-version', retryable: false, outcome: 'not-applied' });
      expect(error.message).toBe(`${one.name}: ${tooOld}; ${two.name}: ${tooOld}`);
    });

    test('a server of the first release is said to need migration', async () => {
      const refusal = 'this server speaks kvorum.client.1, you offered kvorum.client.11';
      const server = await FakeServer.start({ httpStatus: '426 Upgrade Required', refusal });
      cleanups.push(() => server.stop());
      expect((await failure(connect({ servers: server.name }))).message).toContain('kvorum migrate');
    });

    test('put and inspect fail with unsupported-version', async () => {
      const server = await older();
      const client = createClient({ servers: server.name, timeoutMs });
      cleanups.push(() => client.close());
      expect(await failure(client.put('a', '1'))).toMatchObject({
        code: 'unsupported-version',
        outcome: 'not-applied',
      });
      const asked = await failure(client.inspect(server.address));
      expect(asked).toMatchObject({ code: 'unsupported-version' });
      expect(asked.message).toBe(`${server.name}: ${tooOld}`);
    });

    test('connect succeeds if one seed has a compatible version', async () => {
      const [other, server] = [await older(), await FakeServer.start()];
      cleanups.push(() => server.stop());
      const client = await connect({ servers: `${other.name},${server.name}` });
      cleanups.push(() => client.close());
      await client.put('a', '1');
    });
  });

  test('connect succeeds if one of two seeds is up', async () => {
    const gone = await FakeServer.start();
    await gone.stop();
    const server = await FakeServer.start();
    cleanups.push(() => server.stop());
    const client = await connect({ servers: `${gone.name},${server.name}` });
    cleanups.push(() => client.close());
    await client.put('a', '1');
  });
});

describe('cancelling', () => {
  test('a put with an already aborted signal fails as cancelled and not applied', async () => {
    const { client } = await start();
    const reason = new Error('changed my mind');
    const error = await failure(client.put('a', '1', { signal: AbortSignal.abort(reason) }));
    expect(error).toMatchObject({ code: 'cancelled', outcome: 'not-applied', cause: reason });
  });

  test('a write in flight ends with an unknown outcome, and a read as not applied', async () => {
    const { server, client } = await start();
    await client.put('warm', 'up');
    server.silentFor.add('execute').add('read');
    const abort = new AbortController();
    const before = server.requests.length;
    const write = failure(client.put('a', '1', { signal: abort.signal }));
    const read = failure(client.get('a', { signal: abort.signal }));
    await until(() => server.requests.length === before + 2);
    abort.abort();
    expect(await write).toMatchObject({ code: 'cancelled', outcome: 'unknown' });
    expect(await read).toMatchObject({ code: 'cancelled', outcome: 'not-applied' });
  });

  test.each<[string, (client: Client, signal: AbortSignal) => Promise<unknown>]>([
    ['get', (client, signal) => client.get('a', { signal })],
    ['put', (client, signal) => client.put('a', '1', { signal })],
    ['cas', (client, signal) => client.cas('a', { expected: null }, '1', { signal })],
    ['delete', (client, signal) => client.delete('a', { signal })],
    ['inspect', (client, signal) => client.inspect({ host: '127.0.0.1', port: 1 }, { signal })],
    ['ready', (client, signal) => client.ready({ signal })],
    ['connect', (client, signal) => connect({ servers: client.servers.map(formatAddress), signal })],
  ])('%s: the AbortError is the cause, before it begins and while it runs', async (_name, call) => {
    const gone = await FakeServer.start();
    await gone.stop();
    const client = createClient({ servers: gone.name });
    cleanups.push(() => client.close());
    const abort = new AbortController();
    const running = failure(call(client, abort.signal));
    abort.abort();
    const abortError = { code: 'cancelled', cause: { name: 'AbortError' } };
    expect(await running).toMatchObject(abortError);
    expect(await failure(call(client, abort.signal))).toMatchObject(abortError);
  });

  test('a write that times out in flight has an unknown outcome', async () => {
    const { server, client } = await start();
    await client.put('warm', 'up');
    server.silentFor.add('execute');
    expect(await failure(client.put('a', '1', { timeoutMs: 50 }))).toMatchObject({
      code: 'timeout',
      outcome: 'unknown',
    });
  });

  test('an abort during connect rejects it as cancelled', async () => {
    const gone = await FakeServer.start();
    await gone.stop();
    const abort = new AbortController();
    const connecting = failure(connect({ servers: gone.name, signal: abort.signal }));
    abort.abort();
    expect(await connecting).toMatchObject({ code: 'cancelled' });
  });
});

describe('closing', () => {
  test('fails a call that outlasts the grace period, and later calls', async () => {
    const { server, client } = await start();
    server.silentFor.add('read');
    const read = failure(client.get('a'));
    await client.close({ timeoutMs: 20 });
    expect(await read).toMatchObject({ code: 'closed' });
    expect(await failure(client.get('a'))).toMatchObject({ code: 'closed' });
    const [address] = client.servers;
    expect(await failure(client.inspect(address as { host: string; port: number }))).toMatchObject({ code: 'closed' });
    await until(() => server.sockets.size === 0);
    await client.close();
  });

  test('through Symbol.asyncDispose makes later calls fail as closed', async () => {
    const { server } = await start();
    const other = await connect({ servers: server.name });
    await other[Symbol.asyncDispose]();
    expect(await failure(other.get('a'))).toMatchObject({ code: 'closed' });
  });
});

test("inspect returns a node's status, or the address and cause if it cannot connect", async () => {
  const { server, client } = await start();
  expect(await client.inspect(server.address)).toMatchObject({ node: 1, clusterId: 'c0ffee', groups: [] });
  const error = await failure(client.inspect({ host: '127.0.0.1', port: 1 }));
  expect(error.message).toBe('127.0.0.1:1: connection refused');
});

describe('status events', () => {
  test('report the current state, then a disconnect and a reconnect, and end on close', async () => {
    const { server, client } = await start();
    const seen: string[] = [];
    const reading = (async () => {
      for await (const event of client.status()) seen.push(describeEvent(event));
    })();
    await until(() => seen.length === 2);
    for (const socket of server.sockets) socket.terminate();
    await until(() => seen.length >= 3);
    await client.get('a');
    await until(() => seen.length >= 4);
    await client.close();
    await reading;
    expect(seen.slice(0, 4)).toEqual(['connected', 'layout 8', 'disconnected: connection lost', 'connected']);
  });

  test('leaving the loop early keeps the client usable', async () => {
    const { client } = await start();
    for await (const event of client.status()) {
      expect(event.type).toBe('connected');
      break;
    }
    expect(await client.inspect(client.servers[0] as { host: string; port: number })).toMatchObject({ node: 1 });
  });
});

function describeEvent(event: ConnectionEvent): string {
  if (event.type === 'layout') return `layout ${event.layout.epoch}`;
  return event.type === 'connected' ? 'connected' : `disconnected: ${event.reason}`;
}

test('one signal shared by 30 reads causes no process warning', async () => {
  const { client } = await start();
  const warnings: Error[] = [];
  const note = (warning: Error): void => void warnings.push(warning);
  process.on('warning', note);
  const keys = Array.from({ length: 30 }, (_, number) => `key-${number}`);
  await client.getMany(keys, { signal: new AbortController().signal });
  process.off('warning', note);
  expect(warnings).toEqual([]);
});

test('a linearizable read may be answered by any member', async () => {
  const { server, client } = await start();
  await client.put('a', '1');
  const found = await client.get('a', { level: 'linearizable:any', fallback: 'refuse' });
  expect(found).toMatchObject({ text: '1', served: { level: 'linearizable', ageMs: 0 } });
  expect(server.requests.at(-1)?.body).toMatchObject({ request: { type: 'local-read', ageMsMax: 0 } });
  const refused = await failure(client.get('a', { fallback: 'refuse' }));
  expect(refused).toMatchObject({
    code: 'bad-request',
    message: expect.stringContaining('linearizable:any') as string,
  });
});

test('a client refuses to write once a different cluster answers at its address', async () => {
  const { server, client } = await start();
  await client.put('a', '1');
  server.clusterId = 'decaf';
  for (const socket of server.sockets) socket.terminate();
  await until(() => server.requests.filter(({ body }) => body.type === 'layout').length > 1);
  const { length } = server.requests;
  const refused = await failure(client.put('a', '2'));
  expect(refused).toMatchObject({ code: 'foreign-session', outcome: 'not-applied' });
  expect(refused.message).toMatch(
    / now serves cluster decaf, but this client belongs to cluster c0ffee; create a new client/,
  );
  expect(server.requests.slice(length).map(({ body }) => body.type)).not.toContain('group');
  server.clusterId = 'c0ffee';
  await vi.waitFor(async () => expect((await client.get('a'))?.text).toBe('1'), 60_000);
});

describe('a session', () => {
  test('continues in another client that is given its token', async () => {
    const { server, client } = await start();
    expect(client.session.token()).toBeDefined();
    await client.put('a', '1');
    const after = client.session.token();
    const next = await connect({ servers: server.name, after });
    cleanups.push(() => next.close());
    expect(next.session.token()).toBe(after);
    const found = await next.get('a', { level: 'session' });
    expect(found).toMatchObject({ text: '1', served: { level: 'session' } });
    // How old it may be is told where it is known.
    expect(found?.served).not.toHaveProperty('ageMs');
  });

  test('is refused if its token is malformed, of a newer format or of another cluster', async () => {
    const { server, client } = await start();
    const foreign = formatToken({ clusterId: 'other', revisions: new Map([[1, 7]]) });
    const other = await connect({ servers: server.name, after: foreign });
    cleanups.push(() => other.close());
    const message = 'the session token belongs to cluster other, but this is cluster c0ffee (get "a")';
    expect(await failure(other.get('a'))).toMatchObject({ code: 'foreign-session', message });
    expect(other.session.token()).toBe(foreign);
    const beyond = formatToken({ clusterId: 'c0ffee', revisions: new Map([[1, Number.MAX_SAFE_INTEGER]]) });
    const newer = Buffer.from(foreign, 'base64url');
    newer[0] = 2;
    const refused = connect({ servers: server.name, after: newer.toString('base64url') });
    await expect(refused).rejects.toMatchObject({
      code: 'unsupported-version',
      message: expect.stringContaining('format 2') as string,
    });
    for (const after of [beyond, '', 'no token', `${client.session.token()}_`, 'A'.repeat(40_000), 7 as never])
      expect(await failure(connect({ servers: server.name, after }))).toMatchObject({ code: 'bad-request' });
  });

  test('is refused if its token names a future revision or an unknown group', async () => {
    const { server } = await start();
    const from = async (group: number): Promise<Client> => {
      const after = formatToken({ clusterId: 'c0ffee', revisions: new Map([[group, 700]]) });
      const client = await connect({ servers: server.name, after });
      cleanups.push(() => client.close());
      return client;
    };
    const ahead = await from(1);
    const refused = await failure(ahead.get('a', { level: 'session' }));
    expect(refused).toMatchObject({ code: 'foreign-session' });
    expect(refused.message).toMatch(/has seen revision 700 of group 1, but the group is at revision 3/);
    // It must not take the groups along, either.
    const { length } = server.requests;
    expect(await failure(ahead.put('a', '1'))).toMatchObject({ code: 'foreign-session' });
    expect(await failure(ahead.get('a', { level: 'causal' }))).toMatchObject({ code: 'foreign-session' });
    const asked = server.requests.slice(length).map(({ body }) => body.type === 'group' && body.request.type);
    expect(new Set(asked)).toEqual(new Set(['local-read', 'revision']));
    expect((await failure((await from(9)).put('a', '1'))).message).toMatch(
      /names group 9, which this cluster does not/,
    );
  });
});

test.each(['strong', 'bounded:', 'bounded:-1', 'bounded:1e3', 'bounded:999999999', 7])(
  'the invalid read level %s is refused with the list of valid levels',
  async (level) => {
    const { client } = await start();
    const refused = await failure(client.get('a', { level: level as never }));
    expect(refused.message).toMatch(
      /linearizable, linearizable:any, bounded:MS, sequential, causal, session, eventual/,
    );
  },
);

test('an idle client refreshes its layout until it is closed, with a timer that lets the process exit', async () => {
  const clock = new ManualClock();
  // The timers of this clock never keep the process alive.
  vi.spyOn(backgroundClock, 'setTimer').mockImplementation((delayMs, callback) => clock.setTimer(delayMs, callback));
  const poll = vi.spyOn(ClientCore.prototype, 'pollLayout');
  try {
    const { client } = await start();
    clock.advance(2 * defaultClientTimings.layoutPollMs);
    await client.close();
    clock.advance(defaultClientTimings.layoutPollMs);
    expect(poll).toHaveBeenCalledTimes(2);
  } finally {
    vi.restoreAllMocks();
  }
});
