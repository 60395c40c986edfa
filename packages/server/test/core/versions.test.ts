import type { Layout } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import { UnknownFormat } from '../../src/core/index.ts';
import { NEWEST_VERSION, versionOf } from '../../src/core/layout/cluster-version.ts';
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

it('refuses a cluster version that is newer than the binary', () => {
  expect(() => versionOf({ ...layoutOf(2), clusterVersion: newest + 1 })).toThrow(UnknownFormat);
});
