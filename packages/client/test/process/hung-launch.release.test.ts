import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { HOST, isPosix } from '@kvorum/test-support/servers/platform';
import { ServerLaunch } from '../../src/embedded/server-launch.ts';

test.runIf(isPosix)('a server that never reports is killed, and the error names the limit on threads', async () => {
  const witness = createServer().listen(0, HOST);
  onTestFinished(() => void witness.close());
  await once(witness, 'listening');
  const connected = once(witness, 'connection');
  const args = ['-e', `net.connect(${witness.address().port}, '${HOST}')`, 'kvorum'];
  const launch = await ServerLaunch.start({ path: '/data', isTemporary: false }, { args });
  const [socket] = await connected;
  const closed = once(socket.resume(), 'close');
  await expect(launch.hasClaimed(1)).rejects.toThrow(/has not started within .*ulimit -u/);
  await closed;
});
