/** The history commands against a real, secured server. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { initDirectory } from '@kvorum/security';
import { expect, it } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));

it('names the token of a change, and keeps history and its settings within the rights of a token', async () => {
  const bench = testBench();
  const file = (name: string): string => path.join(bench.directory('certs'), name);
  await initDirectory(file(''), { hosts: ['127.0.0.1'] });
  const port = await freePort();
  bench.start(
    ...['-p', `${port}`, '--data-dir', bench.directory('node'), '--security-dir', file('127.0.0.1')],
    ...['--cluster-size', '1', '--replication', '1', '--partitions', '2'],
  );
  const as = (token: string, line: string, ...more: string[]): Promise<{ status: unknown; out: string }> =>
    new Promise((resolve) => {
      const [program = '', ...words] = line.split(' ');
      const args = [kvorum, program, '-s', `127.0.0.1:${port}`, '--timeout', '20s', ...words, ...more];
      const env = { ...process.env, KVORUM_CA_FILE: file('ca.crt'), KVORUM_TOKEN_FILE: file(`${token}.token`) };
      execFile(process.execPath, args, { env }, (error, out) => resolve({ status: error?.code ?? 0, out }));
    });
  const settings = async (flags: string): Promise<unknown> =>
    JSON.parse((await as('admin', `cluster set history --json ${flags}`)).out);

  await as('admin', 'token create shop --role writer --prefix shop/ -o', file('shop.token'));
  await as('admin', 'token create app --role writer -o', file('app.token'));
  expect(await settings('--age 1h --size 2GiB --keep-previous shop/ --keep-previous b --yes')).toMatchObject({
    ageMs: 3_600_000,
    bytes: 2 ** 31,
    keepPrevious: ['shop/', 'b'],
  });
  await as('admin', 'client -e', 'put shop/a 1; put secret 1');
  const { out } = await as('shop', 'client -e', 'put shop/a 2; history shop/ --prefix');
  expect(out).toMatch(/\tshop\tput\tshop\/a\t2\twas version \d+: 1\n\d+\t\S+\tadmin\tput\tshop\/a\t1\n$/);
  expect(await as('shop', 'client export shop/')).toEqual({ status: 0, out: '{"key":"shop/a","value":"2"}\n' });

  const outside = 'history secret; history --prefix; history shop --prefix; revert secret 2';
  const refused = await as('shop', 'client --json --continue-on-error -e', outside);
  expect(refused.status).toBe(5);
  expect(refused.out).toMatch(/^(?:\{"error":\{"code":"forbidden".*\n){4}$/);
  for (const line of ['cluster set history off --yes', 'cluster purge history --yes'])
    expect(await as('app', line)).toEqual({ status: 5, out: '' });
  expect((await as('app', 'client history secret')).out).toContain('\tadmin\tput\tsecret\t1\n');

  expect(await as('admin', 'cluster purge history --yes')).toMatchObject({ status: 0 });
  expect(await settings('--no-keep-previous')).toMatchObject({ enabled: true, keepPrevious: [], retainedBytes: 0 });
  expect(await settings('off --yes')).toMatchObject({ enabled: false });
  expect(await settings('on')).toMatchObject({ enabled: true });
  expect(await as('admin', 'cluster set --dry-run replication 1')).toMatchObject({ status: 0 });
});
