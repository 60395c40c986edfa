/** Copies examples/signup out of the checkout, installs the tarball in it as its README says, and runs it there. */
import { cpSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import type { RedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { outputOf } from '@kvorum/test-support/servers/release';
import { root, run, version } from './project.ts';

const shared = sharedBench();
const project = shared.directory('signup');

beforeAll(async () => {
  await run(root, 'npm', ['pack', '--workspace', 'packages/kvorum', '--pack-destination', shared.directory('.')]);
  const files = await run(root, 'git', ['ls-files', 'examples/signup']);
  for (const file of files.trim().split('\n')) cpSync(path.join(root, file), path.join(project, path.basename(file)));
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
  await run(project, 'npm', ['install', ...flags, shared.directory(`kvorum-${version}.tgz`)]);
  await run(project, 'npx', ['tsc']);
  expect(realpathSync(path.join(project, 'node_modules/kvorum'))).not.toContain(root);
});

/** The service gets no other variables than these and its port. It runs in the bench's directory. */
function spawnService(bench: Bench, variables: readonly string[]) {
  return bench.startWith({
    wrapper: ['env', '-i', 'PORT=0', ...variables],
    program: [path.join(project, 'dist/main.js')],
  });
}

async function startService(bench: Bench, variables: readonly string[] = []) {
  const service = spawnService(bench, variables);
  const url = await until('address', WAIT_MS_MAX, () => /(?<=listening on )\S+/.exec(service.output)?.[0]);
  const find = async (email: string) => (await fetch(`${url}/users?email=${email}`)).json();
  return {
    async signUp(email: string): Promise<number> {
      const { status } = await fetch(`${url}/users`, { method: 'POST', body: JSON.stringify({ name: 'Ada', email }) });
      await expect.poll(() => find(email)).toMatchObject({ email, isWelcomed: true });
      return status;
    },
    kill: () => service.end('SIGKILL'),
    async stop(signal: NodeJS.Signals): Promise<void> {
      expect(await service.end(signal)).toEqual({ code: 0, signal: null });
      expect(service.raw.filter((line) => !/^(listening on|welcome mail to) /.test(line))).toEqual([]);
    },
  };
}

it('passes its own tests', async () => {
  expect(await run(project, 'npm', ['test'])).toMatch(/ pass [1-9]/);
});

it.runIf(isPosix)('keeps its users in a folder, through a crash and a restart', async () => {
  const bench = testBench();
  const first = await startService(bench);
  expect(await first.signUp('ada@example.com')).toBe(201);
  await first.kill();

  const second = await startService(bench);
  expect(await second.signUp('ben@example.com')).toBe(201);
  await second.stop('SIGINT');

  const third = await startService(bench);
  expect([await third.signUp('ada@example.com'), await third.signUp('ben@example.com')]).toEqual([409, 409]);
  await third.stop('SIGTERM');
});

describe.runIf(isPosix)('on a secured cluster', () => {
  let servers: RedisCluster;

  beforeAll(async () => {
    servers = await formRedisCluster(shared, 3, { mode: 'secured' });
  });

  /** Creates a token, and returns its URL as it is printed. */
  async function createUrl(prefix: string) {
    const create = ['token', 'create', `t${crypto.randomUUID()}`, '--role', 'writer', '--prefix', prefix, '--url'];
    const output = await outputOf(servers.cluster.node(0).kvorum(...create));
    const [url = '', token = ''] = /kvorums:\/\/([^@]+)@\S+/.exec(output) ?? [];
    expect(url).toContain(`/${prefix}?ca=`);
    return { url, token };
  }

  it.each([
    { prefix: 'signup/', hasNamespace: true },
    { prefix: 'signup/', hasNamespace: false },
    { prefix: 'shop/', hasNamespace: true },
  ])('two instances share their users: token for $prefix, namespace in the URL $hasNamespace', async (example) => {
    const bench = testBench();
    const { url } = await createUrl(example.prefix);
    const kvorumUrl = example.hasNamespace ? url : url.replace(`/${example.prefix}?`, '?');
    const start = () => startService(bench, [`KVORUM_URL=${kvorumUrl}`]);

    const [first, second] = [await start(), await start()];
    expect([await first.signUp('ada@example.com'), await second.signUp('ada@example.com')]).toEqual([201, 409]);
    await first.stop('SIGTERM');
    expect(await second.signUp('ben@example.com')).toBe(201);
    await second.stop('SIGTERM');
  });

  it('does not start if the token does not cover its keys', async () => {
    const { url, token } = await createUrl('other/');
    const variables = [`KVORUM_URL=${url.replace('/other/?', '?')}`];
    const service = spawnService(testBench(), variables);
    expect(await service.exit()).toMatchObject({ code: 1 });
    expect(service.output).toContain('NOPERM');
    expect(service.output).not.toContain(token);
  });
});
