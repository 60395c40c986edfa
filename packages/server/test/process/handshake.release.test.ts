/**
 * Who is let in: versions, paths and peers. A refusal is an http answer whose body says why.
 */
import { randomBytes } from 'node:crypto';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { CLIENT_PROTOCOL_VERSION as client } from '@kvorum/common';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster, expectServing } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { peerHandshake, RawClient, refusedUpgrade } from '@kvorum/test-support/servers/raw';
import type { TestClient } from '@kvorum/test-support/servers/test-client';
import { PEER_PROTOCOL_VERSION as peer } from '../../src/adapters/websocket/peer-handshake.ts';

const bench = sharedBench();
let cluster: Cluster;
let normal: TestClient;
let clusterId: string;

beforeAll(async () => {
  cluster = await Cluster.form(bench, 3);
  normal = cluster.client();
  clusterId = (await cluster.server(0).status()).clusterId;
}, WAIT_MS_MAX);

afterEach(() => expectServing(cluster, normal));

describe('the client handshake', () => {
  it.each([
    [
      `kvorum.client.${client + 1}`,
      'this server runs release 0.9, which is too old for a client of release 0.10; upgrade the server',
    ],
    ['', `this server speaks client protocol 17 to ${client}, you offered none`],
    ['kvorum.peer.1', `this server speaks client protocol 17 to ${client}, you offered kvorum.peer.1`],
  ])('refuses version "%s" with 426', async (protocol, body) => {
    expect(await refusedUpgrade(cluster.address(0), { protocol })).toEqual({ status: 426, body });
  });

  it('selects the supported version when a client offers several', async () => {
    const protocol = `kvorum.client.${client}`;
    const one = await RawClient.open(bench, cluster.address(0), { protocol });
    expect(one.socket.protocol).toBe(protocol);
    // Newest first, as RFC 6455 has it.
    const both = await RawClient.open(bench, cluster.address(0), {
      headers: {},
      protocols: [`kvorum.client.${client + 1}`, protocol],
    });
    expect(both.socket.protocol).toBe(protocol);
  });

  it('refuses an unknown path with 404', async () => {
    const refused = await refusedUpgrade(cluster.address(0), { path: '/nowhere' });
    expect(refused).toEqual({ status: 404, body: 'no websocket at /nowhere' });
  });
});

describe('the peer handshake', () => {
  it('refuses a connection that is meant for another node id with 403', async () => {
    const handshake = peerHandshake(clusterId, 2);
    const headers = { ...handshake.headers, 'x-kvorum-callee': '9' };
    const refused = await refusedUpgrade(cluster.address(0), { ...handshake, headers });
    expect(refused).toEqual({ status: 403, body: 'it is not n9, but n1' });
  });

  it.each([
    [
      'of another version',
      () => ({ ...peerHandshake(clusterId, 2), protocol: `kvorum.peer.${peer + 1}` }),
      426,
      /runs release 0.9, which is too old for a node of release 0.10; upgrade this server/,
    ],
    [
      'that is older than the cluster version',
      () => ({ ...peerHandshake(clusterId, 2), protocol: 'kvorum.peer.9' }),
      426,
      /runs release 0.9, .* no node of release 0.1; upgrade your node to 0.9/,
    ],
    [
      'of another cluster',
      () => peerHandshake('0123456789abcdef', 2),
      403,
      /this node belongs to cluster \w{16}, but the caller belongs to cluster 0123456789abcdef/,
    ],
    ['that is no member', () => peerHandshake(clusterId, 4), 403, /has no peer n4/],
    ['that is the node itself', () => peerHandshake(clusterId, 1), 403, /has no peer n1/],
    ['without a name', () => ({ ...peerHandshake(clusterId, 2), headers: {} }), 403, /does not identify a node/],
    ['whose id is no number', () => peerHandshake(clusterId, 'two'), 403, /does not identify a node/],
    ['whose address is none', () => peerHandshake(clusterId, 2, 'nowhere'), 403, /does not identify a node/],
    [
      'whose cluster is 10,000 letters long',
      () => peerHandshake('x'.repeat(10_000), 2),
      403,
      /but the caller belongs to cluster/,
    ],
  ] as const)('refuses a peer %s, with a reason', async (_what, handshake, status, reason) => {
    const refused = await refusedUpgrade(cluster.address(0), handshake());
    expect(refused.status).toBe(status);
    expect(refused.body).toMatch(reason);
  });

  it.runIf(isPosix)('is followed by frame checks: an impostor’s undecodable frames are counted', async () => {
    // To a node of a higher id: of two connections the one that the lower id dialled stays, so the impostor's is taken.
    const victim = cluster.server(1);
    const { badFrames } = await victim.status();
    const address = cluster.node(0).endpoint;
    // The real one stands still, or it could be back and take its place again before a frame was read.
    cluster.server(0).signal('SIGSTOP');
    try {
      const impostor = await RawClient.open(bench, cluster.address(1), peerHandshake(clusterId, 1, address));
      for (let n = 0; n < 100; n += 1) impostor.send(Buffer.concat([Buffer.of(0xff), randomBytes(100)]));
      impostor.send('text');
      expect((await impostor.closing()).code).toBe(1003);
    } finally {
      cluster.server(0).signal('SIGCONT');
    }
    // A process that another one has superseded stops, and the next start is admitted.
    expect(await cluster.server(0).exit()).toMatchObject({ code: 1 });
    expect(cluster.server(0).output).toContain('it was superseded');
    cluster.start(0);
    await cluster.healthy();
    expect((await victim.status()).badFrames).toBeGreaterThan(badFrames);
  });
});
