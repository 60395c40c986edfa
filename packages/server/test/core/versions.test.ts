import type { Layout } from '@kvorum/common';
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import { UnknownFormat } from '../../src/core/index.ts';
import { NEWEST_VERSION, versionOf } from '../../src/core/layout/cluster-version.ts';
import { gateOperation } from '../../src/core/requests/feature-gate.ts';
import { finalize } from '../../src/core/cluster/changes/finalize.ts';

const { number: newest, peerProtocol } = NEWEST_VERSION;

describe('finalize at n1', () => {
  function attempt({ layout = layoutOf(2), protocolOfN3 = peerProtocol, suspected = 0 }) {
    const proposed: Layout[] = [];
    const reply = finalize(
      { self: 1, layout, suspects: (node) => node === suspected, proposeLayout: (next) => proposed.push(next) },
      { protocolVersionOf: (node) => (node === 3 ? protocolOfN3 : peerProtocol) },
    );
    return { reply, proposed };
  }

  it.each([1, 2])('proposes the newest version from version %i when every member supports it', (from) => {
    const layout = { ...layoutOf(2), ...(from > 1 && { clusterVersion: from }) };
    expect(attempt({ layout })).toMatchObject({
      reply: { code: 'outcome-unknown' },
      proposed: [{ ...layout, epoch: layout.epoch + 1, clusterVersion: newest }],
    });
  });

  it.each([
    [{ protocolOfN3: 9 }, 'unsupported-version'],
    [{ protocolOfN3: 10 }, 'unsupported-version'],
    [{ protocolOfN3: 0 }, 'unavailable'],
    [{ suspected: 3 }, 'unavailable'],
  ])('proposes nothing with %o', (state, code) => {
    const { reply, proposed } = attempt(state);
    expect(reply).toMatchObject({ code, message: expect.stringContaining(' n3; ') as string });
    expect(proposed).toEqual([]);
  });

  it('succeeds again in a finalized cluster, even with a member down', () => {
    const layout = { ...layoutOf(2), clusterVersion: newest };
    expect(attempt({ layout, protocolOfN3: 0 })).toEqual({ reply: { type: 'layout', layout }, proposed: [] });
  });
});

it('refuses an operation that is newer than the cluster version, and names the next step', () => {
  const put = { type: 'put', key: Uint8Array.of(1), value: Uint8Array.of(1) } as const;
  expect(gateOperation(put, 1)).toBeUndefined();
  expect(gateOperation(put, 0)).toMatchObject({
    code: 'unsupported-version',
    message: expect.stringContaining('kvorum cluster finalize') as string,
  });
});

it.each(['atomic', 'distributed'] as const)('allows a TTL under 100 ms from cluster version 4: %s', (type) => {
  const key = Uint8Array.of(1);
  const touch = (ttlMs: number) =>
    ({
      type,
      key,
      checks: [],
      operations: [{ type: 'touch', key, expiry: { type: 'ttl', ttlMs } }],
    }) as const;
  expect(gateOperation(touch(99), 3)).toMatchObject({ code: 'unsupported-version' });
  expect([gateOperation(touch(100), 3), gateOperation(touch(1), 4)]).toEqual([undefined, undefined]);
});

it.each(['atomic', 'distributed'] as const)('allows over 1,000 checks from cluster version 4: %s', (type) => {
  const key = mapKeyToBytes(hiddenKinds.named);
  const gated = (checks: number, version: number) =>
    gateOperation({ type, key, checks: Array(checks).fill({ type: 'exists', key }), operations: [] }, version);
  expect([gated(1000, 3), gated(1001, 3), gated(1001, 4)]).toMatchObject([
    undefined,
    { code: 'unavailable' },
    undefined,
  ]);
});

it.each([
  { type: 'history-hold', key: Uint8Array.of(1), end: undefined, id: 1, isHeld: true },
  { type: 'purge', key: Uint8Array.of(1), end: undefined },
] as const)('refuses a $type with the retryable code unavailable before cluster version 4', (command) => {
  const replies = [1, 2, 3, 4].map((version) => gateOperation(command, version));
  const retried = { code: 'unavailable' };
  expect(replies).toMatchObject([retried, retried, retried, undefined]);
});

it('refuses a cluster version that is newer than the binary', () => {
  expect(() => versionOf({ ...layoutOf(2), clusterVersion: newest + 1 })).toThrow(UnknownFormat);
});
