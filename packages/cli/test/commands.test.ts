import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { newClient, newCluster, refuseConnections, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import type { Client } from '@kvorum/client';
import { defaultLimits, KvorumError } from '@kvorum/common';
import { runCommands } from '../src/index.ts';
import { allUp, scriptNodes } from './scripted-nodes.ts';

interface Ran {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

async function run(client: Client, words: string[], options: { json?: boolean; input?: string } = {}): Promise<Ran> {
  const streams = new Streams();
  const { input, output, error } = streams;
  if (options.input !== undefined) input.end(options.input);
  const status = await runCommands(
    { client, input, output, error, json: options.json ?? false, env: {} },
    { type: 'command', words },
  );
  return { status, out: streams.out, err: streams.err };
}

/** For the tests that need no empty cluster. */
const { cluster } = useCluster();

describe('text output and exit statuses', () => {
  test('put, get, cas and delete exit with 0, or with 3 on a mismatch or an absent key', async () => {
    const client = await newClient();
    expect(await run(client, ['put', 'a', '1'])).toEqual({ status: 0, out: 'OK version 2\n', err: '' });
    expect(await run(client, ['get', 'a'])).toEqual({ status: 0, out: '1\n', err: '' });
    expect(await run(client, ['cas', 'a', '1', '2'])).toEqual({ status: 0, out: 'OK version 3\n', err: '' });
    expect(await run(client, ['cas', 'a', '1', '3'])).toEqual({
      status: 3,
      out: '',
      err: 'MISMATCH value 2 version 3\n',
    });
    expect(await run(client, ['cas', 'a', '--version', '3', '3'])).toMatchObject({ status: 0 });
    expect(await run(client, ['cas', 'b', 'x', '3'])).toEqual({
      status: 3,
      out: '',
      err: 'MISMATCH the key is absent\n',
    });
    expect(await run(client, ['cas', 'b', '--absent', '3'])).toMatchObject({ status: 0 });
    expect(await run(client, ['get', 'nothing'])).toEqual({ status: 3, out: '', err: 'not found\n' });
    expect(await run(client, ['delete', 'a'])).toEqual({ status: 0, out: 'OK\n', err: '' });
    expect(await run(client, ['delete', 'a'])).toEqual({ status: 3, out: '', err: 'not found\n' });
  });

  test('JSON has the read level only with --level, and "level" prints the default', async () => {
    const client = await newClient();
    await run(client, ['put', 'a', '1']);
    const asked = await run(client, ['get', 'a', '--level', 'session'], { json: true });
    expect(JSON.parse(asked.out)).toMatchObject({ value: '1', timing: { level: 'session', node: 1 } });
    expect((await run(client, ['get', 'a'], { json: true })).out).not.toContain('timing');
    expect((await run(client, ['level'])).out).toBe('linearizable\n');
  });

  test('backup writes a complete file or none, and restore loads it into a new cluster', async () => {
    const client = await newClient();
    const folder = temporaryDirectory();
    const file = join(folder, 'all');
    for (const key of ['a', 'b']) await client.put(key, '1');
    vi.spyOn(client, 'backup').mockImplementationOnce(async function* () {
      yield await Promise.resolve(Buffer.from('a first part'));
      throw new KvorumError('unavailable', 'no node is in reach');
    });
    expect(await run(client, ['backup', file])).toMatchObject({ status: 2, out: '' });
    expect(readdirSync(folder)).toEqual([]);
    expect(await run(client, ['backup', file])).toEqual({
      status: 0,
      out: `OK 2 keys, ${statSync(file).size} bytes in ${file}\n`,
      err: '',
    });
    expect(readdirSync(folder)).toEqual(['all']);
    expect((await run(client, ['backup', file])).err).toContain('already exists');
    expect((await run(client, ['backup', join(folder, 'none', 'all')])).err).toContain('cannot write');
    expect(await run(await newClient(), ['restore', file])).toEqual({
      status: 0,
      out: 'OK 2 keys, from a snapshot\n',
      err: '',
    });
    expect((await run(await newClient(), ['restore', file], { json: true })).out).toBe(
      `${JSON.stringify({ command: 'restore', file, keys: 2, kind: 'snapshot' })}\n`,
    );
    expect((await run(client, ['restore', join(folder, 'none')])).err).toContain('cannot read');
  });

  test('verify exits with 0 if replicas agree, and otherwise with 3 and the differing keys', async () => {
    const client = (await newCluster(3)).client;
    for (const key of ['a', 'b', 'c']) await client.put(key, '1');
    expect(await run(client, ['verify'])).toEqual({
      status: 0,
      out: 'OK 3 keys are the same on all members\n',
      err: '',
    });
    const versions = new Map([
      [1, 5],
      [2, 0],
    ]);
    const differences = [{ group: 2, key: Buffer.from('city'), versions }];
    vi.spyOn(client, 'verify').mockResolvedValue({ keys: 3, differing: 1, differences });
    expect(await run(client, ['verify'])).toEqual({
      status: 3,
      out: 'city, group 2: n1 version 5, n2 nothing\n1 of 3 keys differ\n',
      err: '',
    });
    expect(JSON.parse((await run(client, ['verify'], { json: true })).out)).toEqual({
      command: 'verify',
      keys: 3,
      differing: 1,
      differences: [{ key: 'city', group: 2, versions: { n1: 5, n2: 0 } }],
    });
  });

  test('scan, keys and count print the selected range, and a bad limit or an outage fails', async () => {
    const own = await newCluster();
    const { client } = own;
    for (const key of ['b1', 'a', 'b2', 'b3']) await run(client, ['put', key, `v${key}`]);
    expect(await run(client, ['scan', 'b'])).toEqual({ status: 0, out: 'b1\tvb1\nb2\tvb2\nb3\tvb3\n', err: '' });
    expect((await run(client, ['keys', '--from', 'b', '--to', 'b3', '--reverse'])).out).toBe('b2\nb1\n');
    expect((await run(client, ['keys', '--limit', '2'])).out).toBe('a\nb1\n');
    expect((await run(client, ['keys', '--limit', '2', '--cursor', 'b1'])).out).toBe('b2\nb3\n');
    expect((await run(client, ['count', 'b'])).out).toBe('3\n');
    expect((await run(client, ['scan', 'a'], { json: true })).out).toBe(
      '{"command":"scan","key":"a","value":"va","version":3}\n',
    );
    expect((await run(client, ['count'], { json: true })).out).toBe('{"command":"count","count":4}\n');
    expect(await run(client, ['keys', 'x'])).toEqual({ status: 0, out: '', err: '' });
    expect(await run(client, ['keys', '--limit', 'few'])).toMatchObject({ status: 1, out: '' });
    own.kill(1);
    expect(await run(client, ['scan', '--timeout', '50'])).toMatchObject({ status: 2, out: '' });
  });

  test('bytes that do not print are escaped in a listing, and exact in the output of get', async () => {
    const client = await newClient();
    await client.put('a', Buffer.from('x\x00\xff', 'latin1'));
    await run(client, ['put', 'b\\x64', 'one\ntwo\\x64']);
    expect((await run(client, ['scan'])).out).toBe('a\tx\\x00\\xff\nb\\x5cx64\tone\\x0atwo\\x5cx64\n');
    expect((await run(client, ['get', 'b\\x64'])).out).toBe('one\ntwo\\x64\n');
    const streams = new Streams();
    const chunks: Buffer[] = [];
    streams.output.on('data', (chunk: Buffer) => chunks.push(chunk));
    const options = { client, output: streams.output, error: streams.error, env: {} };
    await runCommands(options, { type: 'command', words: ['get', 'a', '--raw'] });
    expect(Buffer.concat(chunks)).toEqual(Buffer.from([0x78, 0, 0xff]));
  });

  test.each([
    [new KvorumError('unavailable', 'nobody'), 2],
    [new KvorumError('busy', 'full'), 2],
    [new KvorumError('timeout', 'late', { outcome: 'not-applied' }), 2],
    [new KvorumError('timeout', 'late'), 4],
    [new KvorumError('outcome-unknown', 'who knows'), 4],
    [new KvorumError('cancelled', 'stop', { outcome: 'unknown' }), 4],
    [new KvorumError('too-large', 'big'), 1],
  ])('a put that fails with "%s" exits with the matching status', async (failure, status) => {
    const client = await cluster().connect();
    vi.spyOn(client, 'put').mockRejectedValue(failure);
    const ran = await run(client, ['put', 'a', '1']);
    expect(ran.status).toBe(status);
    expect(ran.err).not.toBe('');
    if (status === 4) expect(ran.err).toContain('the outcome of the put is unknown');
    if (status === 4) expect(ran.err).toMatch(/ put a 1 --idempotency-key \S+\n$/);
  });

  test('an unreachable server gives status 2, with its address, the cause and a remedy', async () => {
    const client = await cluster().connect();
    refuseConnections(client);
    const { status, err } = await run(client, ['get', 'a']);
    expect(status).toBe(2);
    expect(err).toContain('127.0.0.1:7001: connection refused');
    expect(err).toContain('npx kvorum server -p 45678');
    expect(err).toContain('-s HOST:PORT');
  });

  test('a missing argument or an empty key is a usage error', async () => {
    expect(await run(cluster().client, ['put', 'a'])).toEqual({
      status: 1,
      out: '',
      err: 'put needs VALUE: put KEY VALUE\n',
    });
    expect((await run(cluster().client, ['get', ''])).err).toContain('the key is empty');
  });
});

describe('add', () => {
  test('starts an absent key at 0, and adds 1 by default or any 64-bit delta', async () => {
    const client = await newClient();
    expect(await run(client, ['add', 'n'])).toEqual({ status: 0, out: '1\n', err: '' });
    expect(await run(client, ['add', 'n', '41'])).toEqual({ status: 0, out: '42\n', err: '' });
    expect((await run(client, ['add', 'n', '-9223372036854775808'])).out).toBe('-9223372036854775766\n');
    expect(JSON.parse((await run(client, ['add', 'm', '9223372036854775807', '--json'])).out)).toEqual({
      command: 'add',
      key: 'm',
      value: '9223372036854775807',
      version: 5,
    });
  });

  test.each(['x', '1.5', '', '9223372036854775808', '1e3'])('of "%s" is a usage error', async (delta) => {
    const { status, err } = await run(cluster().client, ['add', 'n', delta]);
    expect(status).toBe(1);
    expect(err).toContain(`DELTA must be a 64-bit integer, not "${delta}"`);
  });

  test('to a non-numeric value exits with 3 and changes nothing', async () => {
    const client = await newClient();
    await run(client, ['put', 'n', 'Stockholm']);
    const { status, err } = await run(client, ['add', 'n', '1']);
    expect(status).toBe(3);
    expect(err).toContain('the value is not a decimal number');
    expect((await run(client, ['get', 'n'])).out).toBe('Stockholm\n');
  });

  test('with an unknown outcome exits with 4 and prints a retry with an idempotency key', async () => {
    const client = await cluster().connect();
    vi.spyOn(client, 'add').mockRejectedValue(new KvorumError('outcome-unknown', 'who knows'));
    const { status, err } = await run(client, ['add', 'n', '1']);
    expect(status).toBe(4);
    expect(err).toMatch(/ add n 1 --idempotency-key \S+\n$/);
    expect(err).not.toContain('repeating it is safe');
  });
});

describe('values from files and standard input', () => {
  test('@FILE stores the contents of the file', async () => {
    const client = await newClient();
    const path = join(temporaryDirectory(), 'value');
    writeFileSync(path, 'from a file\n');
    await run(client, ['put', 'a', `@${path}`]);
    expect((await run(client, ['get', 'a', '--raw'])).out).toBe('from a file\n');
  });

  test('"-" reads the value from standard input, unless it follows "--"', async () => {
    const client = await newClient();
    await run(client, ['put', 'a', '-'], { input: 'from outside' });
    expect((await run(client, ['get', 'a'])).out).toBe('from outside\n');
    await run(client, ['put', 'a', '--', '-']);
    expect((await run(client, ['get', 'a'])).out).toBe('-\n');
  });

  test('a missing or oversized file gives status 1 and the reason', async () => {
    const missing = await run(cluster().client, ['put', 'a', `@${temporaryDirectory()}/missing`]);
    expect(missing).toMatchObject({ status: 1, out: '' });
    expect(missing.err).toContain('there is no such file');
    const path = join(temporaryDirectory(), 'large');
    writeFileSync(path, Buffer.alloc(defaultLimits.valueBytesMax + 1));
    const large = await run(cluster().client, ['put', 'a', `@${path}`]);
    expect(large.status).toBe(1);
    expect(large.err).toContain(
      `${defaultLimits.valueBytesMax + 1} bytes; the limit of a value is ${defaultLimits.valueBytesMax}`,
    );
  });
});

describe('--json', () => {
  const json = async (client: Client, words: string[]): Promise<unknown> => {
    const { out, err } = await run(client, words, { json: true });
    expect(err).toBe('');
    expect(out.endsWith('\n')).toBe(true);
    return JSON.parse(out);
  };

  test('prints the result of put, get, cas and delete as one object each', async () => {
    const client = await newClient();
    expect(await json(client, ['put', 'a', '1'])).toEqual({ command: 'put', key: 'a', version: 2 });
    expect(await json(client, ['get', 'a'])).toEqual({ command: 'get', key: 'a', found: true, value: '1', version: 2 });
    expect(await json(client, ['get', 'b'])).toEqual({ command: 'get', key: 'b', found: false });
    expect(await json(client, ['cas', 'a', '1', '2'])).toEqual({
      command: 'cas',
      key: 'a',
      applied: true,
      version: 3,
    });
    expect(await json(client, ['cas', 'a', '1', '3'])).toEqual({
      command: 'cas',
      key: 'a',
      applied: false,
      value: '2',
      version: 3,
    });
    expect(await json(client, ['cas', 'b', '1', '3'])).toMatchObject({ applied: false, value: null, version: 0 });
    expect(await json(client, ['delete', 'a'])).toEqual({ command: 'delete', key: 'a', existed: true, version: 6 });
  });

  test('prints keys and values that are not UTF-8 as base64, with an encoding field', async () => {
    const client = await newClient();
    await client.put(Uint8Array.of(0xfe), Uint8Array.of(0xff, 0));
    expect(await json(client, ['scan'])).toEqual({
      command: 'scan',
      key: '/g==',
      keyEncoding: 'base64',
      value: '/wA=',
      encoding: 'base64',
      version: 2,
    });
  });

  test('prints an error with its code and outcome', async () => {
    const client = await cluster().connect();
    vi.spyOn(client, 'put').mockRejectedValue(new KvorumError('timeout', 'late'));
    expect(await json(client, ['put', 'a', '1'])).toMatchObject({ error: { code: 'timeout', outcome: 'unknown' } });
    expect(await json(client, ['gte'])).toMatchObject({ error: { code: 'usage', outcome: 'not-applied' } });
  });

  test('prints status, where, nodes and group as one object each', async () => {
    const client = scriptNodes(await cluster().connect(), allUp);
    expect(await json(client, ['status'])).toEqual({
      command: 'status',
      state: 'formed',
      clusterVersion: 1,
      releases: { n1: '0.8.0', n2: '0.8.0', n3: '0.8.0' },
      upgrade: 'none',
      clusterId: 'feedc0de',
      epoch: 1,
      health: { level: 'healthy', sentence: 'All 3 nodes are up and all 2 partitions are available.' },
      nodes: { up: 3, total: 3 },
      groups: { withLeader: 3, total: 3 },
      troubles: [],
      warnings: [],
      transactions: {
        attempts: { decided: 0, conflict: 0, aborted: 0, unknown: 0 },
        intents: 0,
        commitRecords: 0,
        oldestIntent: null,
      },
    });
    expect(await json(client, ['where', 'a'])).toMatchObject({ hash: '3c2569b2', group: 1, leader: 1 });
    expect(await json(client, ['nodes'])).toMatchObject({ nodes: [{ id: 1, leads: [0, 1, 2] }, { id: 2 }, { id: 3 }] });
    expect(await json(client, ['group', '2'])).toMatchObject({
      id: 2,
      reports: [{ node: 1 }, { node: 2 }, { node: 3 }],
    });
  });
});
