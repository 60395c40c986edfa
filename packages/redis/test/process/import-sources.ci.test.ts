/** `kvorum client import` from real Redis servers in each of their setups, and its exit status when a step fails. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { KvorumError } from '@kvorum/client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { newClient } from '@kvorum/test-support/cli/cluster-session';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { startImportSource } from '../support/import-source.ts';
import { hasRedisServer } from '../support/redis-server.ts';

const PATIENCE = { timeout: 20_000 };

async function setUp(...flags: string[]) {
  const source = await startImportSource(...flags);
  onTestFinished(() => source[Symbol.asyncDispose]());
  onTestFinished(() => void vi.unstubAllEnvs());
  const client = await newClient();
  return {
    ...source,
    client,
    as: (login: string) => source.url.replace('//', `//${login}@`),
    send: async (text: string) =>
      (await source.redis.pipeline(text.split(', ').map((line) => line.split(' ')))).join(''),
    run: (url = source.url, ...more: string[]) => source.importInto(client, more, url).done,
  };
}

function newDirectory(): string {
  const directory = testBench().directory('files');
  mkdirSync(directory, { recursive: true });
  return directory;
}

const ended = (status: number, text: string) => ({ status, err: expect.stringContaining(text) as string });

describe.skipIf(!hasRedisServer())('an import from Redis', { timeout: 60_000 }, () => {
  it('takes a password in each form, and neither prints it nor leaves it in the ACL LOG', async () => {
    const { send, run, as, url, socketPath } = await setUp();
    await send('set a 1, config set requirepass se@cret');
    const sockets = [`unix://se@cret@${socketPath}`, `${socketPath}?password=se%40cret`];
    for (const each of [as('se@cret'), `${url}?family=4&password=se@cret`, ...sockets]) {
      const { status, out, err } = await run(each, '--json');
      expect([status, JSON.parse(out)]).toMatchObject([0, { keys: 1 }]);
      expect(out + err).not.toContain('cret');
    }
    expect(await send('acl log')).not.toContain('cret');
    expect(await run(as('wrong'))).toMatchObject(ended(5, 'WRONGPASS'));
  });

  it("treats WORD@ in the URL as a user name, even if it is also the default user's password", async () => {
    const { send, run, as } = await setUp();
    await send('set a 1, acl setuser word on nopass ~* +@read +select +info, acl setuser default >word resetkeys');
    expect(await run(as('word'))).toMatchObject({ status: 0, err: '' });
    expect(await run(as(':word'))).toMatchObject(ended(3, '~*'));
  });

  it(
    'presents a client certificate, and verifies the server unless the URL says not to',
    { tags: 'release' },
    async () => {
      const cwd = newDirectory();
      const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=localhost -passout pass:secret';
      // These bytes put a "+" into the Base64 text.
      const comment = '-addext nsComment=>>>';
      execFileSync('openssl', `${request} ${comment} -keyout key -out crt`.split(' '), { cwd, stdio: 'ignore' });
      const crt = path.join(cwd, 'crt');
      const key = path.join(cwd, 'key');
      const port = await freePort();
      const files = ['--tls-cert-file', crt, '--tls-ca-cert-file', crt, '--tls-key-file', key];
      const { run } = await setUp('--tls-port', `${port}`, ...files, '--tls-key-file-pass', 'secret');
      const own = `ssl_certfile=${crt}&ssl_keyfile=${key}&ssl_password=secret`;
      const ca = `ssl_ca_certs=${crt}`;
      const pem = readFileSync(crt, 'utf8');
      symlinkSync(crt, path.join(cwd, 'present.0'));
      symlinkSync('removed', path.join(cwd, 'dangling.0'));
      for (const [host, options, expected] of [
        ['localhost', `${own}&ssl_ca_path=${cwd}`, { status: 0 }],
        ['localhost', `${own}&ssl_ca_data=${encodeURIComponent(pem)}`, { status: 0 }],
        ['localhost', `${own}&ssl_ca_data=${pem}`, { status: 0 }],
        ['localhost', `${own}&ssl_ca_data=${crt}`, ended(1, 'ssl_ca_certs takes a file')],
        ['localhost', `${own}&${ca}`, { status: 0 }],
        ['localhost', `${own}&ssl_cert_reqs=CERT_NONE`, { status: 0 }],
        ['127.0.0.1', `${own}&${ca}&ssl_check_hostname=False`, { status: 0 }],
        ['127.0.0.1', `${own}&${ca}`, ended(2, 'ssl_check_hostname')],
        ['localhost', `${own}&ssl_cert_reqs=optional`, ended(2, 'ssl_ca_certs')],
        ['localhost', ca, ended(2, 'ssl_certfile')],
        ['localhost', `${own}2`, ended(1, 'ssl_password')],
      ] as const)
        expect(await run(`rediss://${host}:${port}?${options}`), options).toMatchObject(expected);
    },
  );

  it('warns once, before it writes, of unsupported data commands that the source has served', async () => {
    const { send, run, url, client, importInto } = await setUp();
    await send('xadd x 1 a b, function flush, lcs absent other, slowlog get, config set hz 100');
    const warning = 'Kvorum lacks: FUNCTION FLUSH, LCS;';
    expect((await run(url, '--dry-run')).err.split(warning)).toHaveLength(2);
    expect((await run(url, '--dry-run', '--json')).out).toContain(warning);
    vi.spyOn(client, 'cas').mockRejectedValue(new KvorumError('forbidden', 'denied'));
    expect(await importInto(client).done).toMatchObject(ended(5, warning));
  });

  it('fails for an empty replica that has never synced, and copies a frozen primary or a replica without a link', async () => {
    const primary = await setUp('--repl-diskless-sync-delay', '0');
    await primary.send('set a 1, config set requirepass secret');
    const flags = ['--dir', newDirectory(), '--replicaof', '127.0.0.1', `${primary.port}`];
    const { send, run, as } = await setUp(...flags);
    expect(await run()).toMatchObject(ended(2, 'never synced'));
    await send('acl setuser reader on nopass ~* +@read');
    expect(await run(as('reader'))).toMatchObject(ended(2, 'never have synced'));
    await send(`replicaof no one, set own 1, replicaof 127.0.0.1 ${primary.port}`);
    expect(await run()).toMatchObject({ ...ended(3, 'without a link'), out: '1 key imported from redis\n' });
    await send('config set masterauth secret');
    await expect.poll(() => send('info'), PATIENCE).toContain('master_link_status:up');
    await send('config set masterauth wrong, client kill type master, save');
    expect(await run()).toMatchObject(ended(3, 'without a link'));
    const restarted = await setUp(...flags);
    expect(await restarted.run()).toMatchObject(ended(3, 'without a link'));
    await send('config set replica-serve-stale-data no');
    expect(await run()).toMatchObject(ended(2, 'import its primary'));
  });

  it('exits with 3 if it leaves out functions or databases, but not if the URL names one database', async () => {
    const { send, run, as, url, redis } = await setUp();
    await send('set a 1, select 2, set b 1, acl setuser reader on nopass ~* +@read');
    expect(await run(as('reader'))).toMatchObject(ended(3, 'any databases from 1 on were left out'));
    expect(await run(`${as('reader')}/0`)).toMatchObject({ status: 0 });
    expect(await run(`${url}/2`)).toMatchObject({ status: 0 });
    await redis.call('function', 'load', "#!lua name=lib\nredis.register_function('f', function() return 1 end)");
    expect(await run()).toMatchObject(ended(3, 'functions of the source were left out'));
  });

  it('fails for a source that is loading', async () => {
    const { send, run, open } = await setUp('--enable-debug-command', 'yes', '--rdbcompression', 'no');
    await send(
      'debug populate 2000 k 1024, config set key-load-delay 20000 loading-process-events-interval-bytes 1024',
    );
    (await open()).socket.write('debug reload\r\n');
    await expect.poll(() => send('info'), PATIENCE).toContain('\nloading:1');
    expect(await run()).toMatchObject(ended(2, 'still loading'));
  });

  it('fails for a Sentinel, and names its primary', async () => {
    const primary = await setUp();
    const port = await freePort();
    const file = path.join(newDirectory(), 'sentinel.conf');
    writeFileSync(file, `bind 127.0.0.1\nport ${port}\nsentinel monitor main 127.0.0.1 ${primary.port} 1\n`);
    const sentinel = spawn('redis-server', [file, '--sentinel'], { stdio: 'ignore' });
    const closed = once(sentinel, 'close');
    onTestFinished(async () => {
      sentinel.kill('SIGKILL');
      await closed;
    });
    for (const login of ['', ':secret@', 'secret@'])
      await expect
        .poll(() => primary.run(`redis://${login}127.0.0.1:${port}`), PATIENCE)
        .toMatchObject(ended(2, `${primary.url} (main)`));
  });

  it('copies all shards of a Redis Cluster or none, and with --one-shard only one', { tags: 'release' }, async () => {
    const node = async () => {
      const bus = await freePort();
      const server = await setUp('--cluster-enabled', 'yes', '--cluster-port', `${bus}`, '--repl-diskless-sync', 'no');
      await server.send('acl setuser u on >secret ~* +@read +select +info +cluster|nodes +readonly');
      return { ...server, bus, id: (await server.send('cluster myid')).split('\r\n')[1] };
    };
    const a = await node();
    const b = await node();
    const replica = await node();
    const meet = ({ port, bus }: typeof a) => `cluster meet 127.0.0.1 ${port} ${bus}`;
    await a.send('cluster addslotsrange 0 8000');
    await b.send(`cluster addslotsrange 8001 16383, ${meet(a)}`);
    await replica.send(`${meet(a)}, ${meet(b)}`);
    for (const { send } of [a, b, replica])
      await expect.poll(() => send('cluster info'), PATIENCE).toContain('state:ok');
    await a.send('set b 1');
    await b.send('set a 1, set d 1');
    await replica.send(`cluster replicate ${a.id}`);
    await expect.poll(() => replica.send('info'), PATIENCE).toContain('master_link_status:up');
    for (const { run, as } of [a, replica]) {
      expect(await run(as('u:secret'), '--one-shard')).toMatchObject({
        status: 0,
        out: 'OK 1 key imported from redis, 1 of 2 shards\n',
      });
      const { status, out } = await run(as('u:secret'), '--json');
      expect([status, JSON.parse(out)]).toMatchObject([0, { keys: 3, written: 2, shards: { copied: 2, total: 2 } }]);
    }
    // An aborted migration leaves an outdated copy of "b" behind.
    await b.send(`cluster setslot 3300 importing ${a.id}, asking, set b outdated, cluster setslot 3300 stable`);
    expect(await a.run(a.url, '--all-shards', '--overwrite')).toMatchObject(ended(3, `${b.url} does not own the slot`));
    expect(await a.run(a.url, '--one-shard')).toMatchObject({ status: 0 });
    await replica.send('acl setuser u -readonly');
    expect(await replica.run(replica.as('u:secret'), '--one-shard', '--dry-run')).toMatchObject(
      ended(2, 'name a primary'),
    );
    await a.send('acl setuser u -cluster -info');
    expect((await a.run(a.as('u:secret'), '--one-shard')).out).toContain('1 of an unknown number of shards');
    expect(await b.run(b.as('u:secret'))).toMatchObject(ended(5, `${a.url} answered: NOPERM`));
    await a.send(`cluster setslot 1 migrating ${b.id}`);
    expect(await b.run()).toMatchObject(ended(2, 'resharding'));
    expect(await a.run(a.url, '--one-shard')).toMatchObject(ended(3, 'is being moved'));
    await a[Symbol.asyncDispose]();
    expect(await b.run()).toMatchObject(ended(2, `cannot read ${a.url}`));
    expect(await b.client.count({ prefix: '' })).toBe(0);
  });

  it('exits with 1 if TMPDIR fails before the first write, and with 4 after it', async () => {
    const { send, run, redis } = await setUp();
    await redis.call('rpush', 'large', ...Array.from({ length: 10 }, () => 'x'.repeat(500_000)));
    vi.stubEnv('TMPDIR', path.join(newDirectory(), 'missing'));
    expect(await run()).toMatchObject(ended(1, 'TMPDIR'));
    await send('set a 1');
    expect(await run()).toMatchObject(ended(4, 'TMPDIR'));
  });

  it('exits with 4 if one write is refused and the outcome of a later one is unknown', async () => {
    const { send, run, client } = await setUp();
    await send('mset a 1 b 1');
    vi.spyOn(client, 'cas').mockImplementation((key) =>
      Promise.reject(
        Buffer.from(key).toString() === 'a'
          ? new KvorumError('too-large', 'quota exceeded', { reason: 'quota' })
          : new KvorumError('unavailable', 'no answer', { outcome: 'unknown' }),
      ),
    );
    expect(await run()).toMatchObject(ended(4, 'run the import again'));
  });

  it.each(['client kill type normal', 'acl setuser default -scan'])(
    'exits with 4 if "%s" stops the verification',
    async (fault) => {
      const { send, run, client } = await setUp();
      await send('set a 1');
      const cas = client.cas.bind(client);
      vi.spyOn(client, 'cas').mockImplementation((...args) => send(fault).then(() => cas(...args)));
      expect(await run()).toMatchObject(ended(4, 'run the import again'));
    },
  );
});
