/** Clients of one thread that need a directory's server at the same moment. Nothing here starts a process. */
import { afterEach, expect, test, vi } from 'vitest';
import { KvorumError } from '@kvorum/common';
import { attach } from '../src/embedded/attach.ts';
import { Reference } from '../src/embedded/reference.ts';
import { ServerLaunch } from '../src/embedded/server-launch.ts';

const CLIENTS = 30;

afterEach(() => vi.restoreAllMocks());

/** Replaces the server with one that serves from its claim on, or that fails. Returns the spy on its starts. */
function mockServers(failure?: KvorumError) {
  const serving = new Set<string>();
  vi.spyOn(Reference, 'take').mockImplementation(async (path) =>
    serving.has(path) ? Object.create(Reference.prototype) : undefined,
  );
  return vi.spyOn(ServerLaunch, 'start').mockImplementation(async ({ path }) => {
    const hasClaimed = async () => failure === undefined && serving.add(path).has(path);
    return { hasClaimed, failure: async () => failure, release: vi.fn(), detach: vi.fn() } as never;
  });
}

const attachMany = (path: string) => Array.from({ length: CLIENTS }, () => attach({ path, isTemporary: false }, false));

test('one server starts for each directory, and each client gets its own hold', async () => {
  const start = mockServers();
  const references = await Promise.all([...attachMany('/first'), ...attachMany('/second')]);
  expect(start.mock.calls.map(([{ path }]) => path)).toEqual(['/first', '/second']);
  expect(new Set(references).size).toBe(2 * CLIENTS);
});

test.each(['reported', 'thrown'])('a %s failure reaches every client, and a later client tries again', async (how) => {
  const failure = new KvorumError('bad-request', 'the disk is full');
  const start = mockServers(failure);
  if (how === 'thrown') start.mockRejectedValue(failure);
  for (const round of [1, 2]) {
    await Promise.all(attachMany('/data').map((attached) => expect(attached).rejects.toThrow('the disk is full')));
    expect(start).toHaveBeenCalledTimes(round);
  }
});
