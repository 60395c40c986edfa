/**
 * File descriptors and signals.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { CLIENT_PATH, CLIENT_SUBPROTOCOL, encodeRequests, formatAddress } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster, expectServing } from '@kvorum/test-support/servers/cluster';

const DESCRIPTORS = 160;

describe.skipIf(process.platform === 'win32')('a server', () => {
  it('keeps descriptors for storage, peers and probes when clients want them all', async () => {
    const cluster = await Cluster.plan(testBench(), 2);
    const { bench } = cluster;
    const wrapper = ['bash', '-c', `ulimit -n ${DESCRIPTORS}; exec "$@"`, 'bash'];
    const server = cluster.start(0, { wrapper });
    cluster.start(1);
    await cluster.healthy();
    expect(server.output).toContain(`the limit of ${DESCRIPTORS} open files leaves room for 72 client connections`);
    const client = cluster.client();
    await expectServing(cluster, client);

    const { host, port } = cluster.address(0);
    const outcomes = new Set<string>();
    for (let count = 0; count < DESCRIPTORS; count += 1) {
      const socket = new WebSocket(`ws://${formatAddress({ host, port })}${CLIENT_PATH}`, CLIENT_SUBPROTOCOL);
      bench.atEnd(() => socket.terminate());
      const use = (): string => {
        socket.send(encodeRequests([{ id: 1, body: { type: 'layout' } }]));
        return 'open';
      };
      outcomes.add(await once(socket, 'open').then(use, String));
    }
    expect([...outcomes]).toEqual(['open', 'Error: Unexpected server response: 503']);
    for (let count = 0; count < DESCRIPTORS; count += 1) {
      const idle = connect(port, host).on('error', () => undefined);
      bench.atEnd(() => void idle.destroy());
      await once(idle, 'connect');
    }

    await cluster.server(1).end('SIGKILL');
    cluster.start(1);
    // Enough for new log segments and tables.
    for (let count = 0; count < 40; count += 1) await client.put(`large-${count}`, 'v'.repeat(500_000));
    await expectServing(cluster, client);
  });

  it('logs SIGHUP and goes on', async () => {
    const cluster = await Cluster.form(testBench(), 1);
    cluster.server(0).signal('SIGHUP');
    await cluster.server(0).logged(/^SIGHUP: ignored/);
    expect(await cluster.server(0).healthy()).toBe(true);
  });
});
