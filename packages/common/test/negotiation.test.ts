import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fixed, groupRequest } from '@kvorum/test-support/core/arbitraries';
import { computeLayout, decodeCommands, decodeReplies, dialectOf, encodeReplies, ProtocolRange } from '../src/index.ts';
import { unwrapped } from '../src/key-value/operations.ts';
import { KEY_TTL_MS_MIN } from '../src/settings/limits.ts';

const ranges = fc
  .tuple(fc.integer({ min: 1, max: 12 }), fc.nat(5))
  .map(([min, more]) => new ProtocolRange('peer', min, min + more));

it('picks the highest common version, in any order of the offer', () => {
  const property = fc.property(ranges, ranges, fc.boolean(), (server, caller, reversed) => {
    const chosen = server.choose(reversed ? [...caller.subprotocols].reverse() : caller.subprotocols);
    const highest = Math.min(server.max, caller.max);
    expect(chosen && server.versionOf(chosen)).toBe(highest >= Math.max(server.min, caller.min) ? highest : undefined);
  });
  fc.assert(property, { seed: 1 });
});

it.each(['', 'kvorum.client.9', 'kvorum.peer.', 'kvorum.peer.9x', 'kvorum.peer.-9'])(
  'finds no peer version in "%s"',
  (name) => {
    expect(new ProtocolRange('peer', 9, 10).versionOf(name)).toBeUndefined();
  },
);

it('sends the cluster version to protocol 11 and not to protocol 10', () => {
  const nodes = [{ id: 1, instance: 'a', address: { host: 'h', port: 1 } }];
  const unversioned = computeLayout('c', nodes, { partitions: 1, replication: 1 });
  const layout = { ...unversioned, clusterVersion: 2 };
  const received = (version: number) =>
    decodeReplies(encodeReplies([{ id: 1, body: dialectOf(version).downgradeReply({ type: 'layout', layout }) }]))[0]
      ?.body;
  expect(received(11)).toStrictEqual({ type: 'layout', layout });
  expect(received(10)).toStrictEqual({ type: 'layout', layout: unversioned });
});

it('sends protocol 10 only the basic operations, wherever they are in a batch', () => {
  const property = fc.property(groupRequest, (request) => {
    const commands = request.type === 'execute' ? decodeCommands(request.commands).map(({ command }) => command) : [];
    const types = [...commands, ...('query' in request ? [request.query] : [])].map(({ type }) => type);
    const known = ['put', 'cas', 'cas-version', 'delete', 'add', 'get', 'gets', 'scan'];
    const body = { type: 'group', forward: false, request } as const;
    expect(dialectOf(10).supports(body)).toBe(types.every((type) => known.includes(type)));
    // A client restores a deadline only after a node has reported it, so that option is negotiated.
    const steps = commands
      .map(unwrapped)
      .map((command) => (command.type === 'atomic' ? command.operations : []))
      .filter((operations) => !operations.some((step) => step.expiry?.type.endsWith('-deadline')))
      .flat();
    const hasNewerStep = steps.some(
      (step) =>
        step.type === 'expire' ||
        ('expiry' in step &&
          'ttlMs' in step.expiry &&
          (step.expiry.type !== 'ttl' ||
            step.expiry.ttlMs > 365 * 86_400_000 ||
            (step.expiry.ttlMs > 0 && step.expiry.ttlMs < KEY_TTL_MS_MIN))),
    );
    const newer = [
      'lock-list',
      'removals',
      'usage',
      'quota-use',
      'distributed',
      'prepare',
      'decide',
      'finish',
      'resolve',
      'forget',
      'history',
      'history-hold',
      'history-set',
      'purge',
      'record',
      'record-backup',
    ];
    const isNewer = [...types, ...commands.map((command) => unwrapped(command).type)].some((type) =>
      newer.includes(type),
    );
    expect(dialectOf(11).supports(body)).toBe(!isNewer && !hasNewerStep);
  });
  fc.assert(property, fixed);
});

it('exports neither TTLs nor leased keys to protocol 10', () => {
  const entry = { key: Uint8Array.of(1), version: 1, value: Uint8Array.of(2) };
  const page = { type: 'page', next: undefined, served: { node: 1, ballot: 1, revision: 1 } } as const;
  const entries = [entry, { ...entry, lease: 1024 }, { ...entry, expiresInMs: 5 }];
  expect(dialectOf(10).downgradeReply({ ...page, entries, count: 3 })).toStrictEqual({
    ...page,
    entries: [entry, entry],
    count: 2,
  });
});
