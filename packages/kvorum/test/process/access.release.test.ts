/** The commands that take credentials, against a real server that goes from transitional to enforced. */
import { execFile } from 'node:child_process';
import { renameSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from '@kvorum/client';
import { initDirectory } from '@kvorum/security';
import { expect, it } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const timeoutMs = 20_000;

it('creates, uses, rotates and revokes tokens, and enforces security', async () => {
  const bench = testBench();
  const file = (...names: string[]): string => path.join(bench.directory('certs'), ...names);
  await initDirectory(file(), { hosts: ['127.0.0.1'] });
  const port = await freePort();
  const servers = `127.0.0.1:${port}`;
  bench.start(
    ...['-p', `${port}`, '--data-dir', bench.directory('node'), '--security-dir', file('127.0.0.1')],
    ...['--security-transition', '--cluster-size', '1', '--replication', '1', '--partitions', '1'],
  );
  const env = { ...process.env, KVORUM_CA_FILE: file('ca.crt'), KVORUM_TOKEN_FILE: file('admin.token') };
  const run = (command: string, ...args: string[]): Promise<{ status: unknown; out: string }> =>
    new Promise((resolve) => {
      const all = [kvorum, ...command.split(' '), '-s', servers, '--timeout', `${timeoutMs}`, ...args];
      execFile(process.execPath, all, { env }, (error, out) => resolve({ status: error?.code ?? 0, out }));
    });
  const create = (name: string) => run('token create', name, '--role', 'writer', '--prefix', 'p/', '-o', file(name));

  expect(await Promise.all([create('old'), create('new')])).toMatchObject([{ status: 0 }, { status: 0 }]);
  expect(await run('security enforce')).toEqual({ status: 0, out: 'OK security is now enforced\n' });
  await expect(connect({ servers, tls: false })).rejects.toMatchObject({ code: 'unauthenticated' });

  const client = await connect({ servers, timeoutMs, tls: { caFile: file('ca.crt') }, tokenFile: file('old') });
  bench.atEnd(() => client.close());
  expect(await Promise.allSettled([client.put('p/a', '1'), client.put('q', '1')])).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'forbidden', outcome: 'not-applied' } },
  ]);

  renameSync(file('new'), file('old'));
  expect(await run('token revoke', 'old')).toMatchObject({ status: 0 });
  expect(await client.count({ prefix: 'p/' })).toBe(1);

  expect(await run('token revoke', 'new', '--security-dir', file('127.0.0.1'))).toMatchObject({ status: 0 });
  await expect(client.get('p/a')).rejects.toMatchObject({ code: 'unauthenticated', outcome: 'not-applied' });
  expect(await run('client', '--token-file', file('old'), 'get', 'p/a')).toEqual({ status: 5, out: '' });
});
