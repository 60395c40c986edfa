import fc from 'fast-check';
import { expect, it } from 'vitest';
import { ProtocolRange } from '../src/index.ts';
import { describeClientMismatch, describeOldServer } from '../src/internal.ts';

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

it.each([
  [1, 'does not accept a client or node of release 0.0; upgrade it to 0.8 or later'],
  [10, 'does not accept a client or node of release 0.1; upgrade it to 0.8 or later'],
  [16, 'does not accept a client or node of release 0.7; upgrade it to 0.8 or later'],
  [19, 'is too old for a client of release 0.10; upgrade the server'],
])('refuses a client of protocol %i in words that released clients show', (offered, ending) => {
  const refusal = describeClientMismatch(offered);
  expect(refusal).toBe(`this server runs release 0.9, which ${ending}`);
  expect(refusal).toMatch(/^(?!.*(?:speaks|TLS))[\x20-\x7e]{1,200}$/);
});

it.each([
  ['kvorum.client.1', '0.0', 'move its data into a new cluster with "kvorum migrate"'],
  ['client protocol 10', '0.1', 'upgrade the server to 0.8 or later'],
  ['client protocol 10 to 16', '0.7', 'upgrade the server to 0.8 or later'],
])('names the release of a server that speaks %s', (spoken, release, remedy) => {
  expect(describeOldServer(`this server speaks ${spoken}, you offered 17, 16`)).toBe(
    `the server runs release ${release}, which is too old for a client of release 0.9; ${remedy}`,
  );
});

it.each(['', 'this server speaks client protocol 18 to 19'])('finds no old server in "%s"', (refusal) => {
  expect(describeOldServer(refusal)).toBeUndefined();
});
