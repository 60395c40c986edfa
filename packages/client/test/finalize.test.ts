import type { Layout, ReplyBody } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { expect, it } from 'vitest';
import type { ClusterContext } from '../src/cluster/status/survey.ts';
import { finalizeUpgrade } from '../src/cluster/changes/finalize.ts';

const layout: Layout = {
  clusterId: 'c',
  epoch: 1,
  routing: 'tag',
  nodes: [1, 2, 3].map((id) => ({ id, instance: `i${id}`, address: { host: 'h', port: id } })),
  groups: [],
};
const silent = new KvorumError('unavailable', 'it does not answer');
const finalized: ReplyBody = { type: 'layout', layout: { ...layout, clusterVersion: 2 } };

function statusAt(node: number, clusterVersion: number, clusterVersionMax = 2): ReplyBody {
  return { type: 'status', json: JSON.stringify({ node, clusterId: 'c', clusterVersion, clusterVersionMax }) };
}

function finalize(answer: (node: number, request: string) => ReplyBody | KvorumError) {
  const ask: ClusterContext['core']['ask'] = ({ port }, { type }, _, done) => done(answer(port, type));
  const core = { layout, ask } as ClusterContext['core'];
  return finalizeUpgrade({ core, seeds: [], layout, timeoutMs: 1, signal: undefined });
}

it('proposes nothing while a member is silent', async () => {
  const requests = new Set<string>();
  const result = finalize((node, request) => {
    requests.add(request);
    return node === 3 ? silent : statusAt(node, 1);
  });
  await expect(result).rejects.toThrow('cannot reach n3; start every member');
  await expect(result).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  expect([...requests]).toEqual(['status']);
});

it.each([1, 2])('asks no member to finalize version %i while one runs an older release', async (version) => {
  const requests = new Set<string>();
  const result = finalize((node, request) => {
    requests.add(request);
    return request === 'status' ? statusAt(node, version, node === 2 ? 2 : 3) : finalized;
  });
  await expect(result).rejects.toThrow('an older release still runs on n2;');
  await expect(result).rejects.toMatchObject({ code: 'unsupported-version', outcome: 'not-applied' });
  expect([...requests]).toEqual(['status']);
});

it('has an unknown outcome when one reply is lost', async () => {
  const refused: ReplyBody = { type: 'refused', code: 'unavailable', message: 'no', leader: 0, epoch: 0 };
  const result = finalize((node, request) =>
    request === 'status' ? statusAt(node, 1) : node === 1 ? silent : refused,
  );
  await expect(result).rejects.toMatchObject({ outcome: 'unknown' });
});

it('has an unknown outcome when one member accepts and another denies access', async () => {
  const denied: ReplyBody = { type: 'refused', code: 'forbidden', message: 'no', leader: 0, epoch: 0 };
  const result = finalize((node, request) =>
    request === 'status' ? statusAt(node, 1) : node === 1 ? finalized : denied,
  );
  await expect(result).rejects.toMatchObject({ code: 'forbidden', outcome: 'unknown' });
});

it('can be repeated while a member is down', async () => {
  const result = finalize((node, request) =>
    node === 3 ? silent : request === 'status' ? statusAt(node, 2) : finalized,
  );
  expect(await result).toEqual({ clusterVersion: 2, changed: false });
});
