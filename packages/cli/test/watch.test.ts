import { Writable } from 'node:stream';
import { expect, test } from 'vitest';
import type { Client, WatchEvent } from '@kvorum/client';
import { objectsOf, start, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { until } from '@kvorum/test-support/until';
import { layout } from './scripted-nodes.ts';

const { cluster, begin, run } = useCluster();
const cursorIn = (err: string): string => /^to resume: --from (\S+)$/m.exec(err)?.[1] ?? 'no cursor';

test('prints the state and the changes, and resumes from the cursor of Ctrl-C', async () => {
  await run('put {a}1 old');
  const words = ['watch', '{a}', '--prefix', '--state'];
  const first = begin(words);
  await first.streams.seeError('synced');
  await run('put other x; put {a}2 "x\\ny" --ttl 100ms');
  await first.streams.see('expired');
  const stopped = await first.stop();
  expect(stopped).toMatchObject({ status: 130, out: 'put\t{a}1\told\nput\t{a}2\tx\\x0ay\nexpired\t{a}2\n' });

  await run('delete {a}1');
  const second = begin([...words, '--from', cursorIn(stopped.err), '--json']);
  await second.streams.see('delete');
  const cursor = expect.any(String) as string;
  expect(objectsOf((await second.stop()).out)).toMatchObject([
    { command: 'watch', event: 'delete', key: '{a}1', cursor },
    { event: 'stopped', cursor },
  ]);
});

test('Ctrl-C returns to the prompt', async () => {
  const prompt = begin('', { interactive: true });
  prompt.streams.type('watch b\r');
  await prompt.streams.seeError('watching the key "b"');
  await run('put bb 1; put b 2');
  await prompt.streams.see('put\tb\t2\n');
  prompt.streams.type('\x03');
  await prompt.streams.seeError('to resume');
  prompt.streams.type('mget bb\r');
  await prompt.streams.see('bb\t1\n');
  expect((await prompt.stop()).out).not.toContain('put\tbb');
});

test('an invalid cursor is a usage error', async () => {
  const ran = await run(['watch', 'c', '--from', 'nonsense', '--json']);
  expect(ran.status).toBe(1);
  expect(objectsOf(ran.out)).toMatchObject([{ error: { code: 'bad-cursor' } }]);
});

test('a closed pipe ends the watch and its script', async () => {
  await run('put d 1');
  const output = new Writable({
    write: (_chunk, _encoding, done) => done(Object.assign(new Error(), { code: 'EPIPE' })),
  });
  const ran = await run('watch d --state\ndelete d', { output });
  expect(ran.status).toBe(141);
  expect(ran.err).not.toContain('to resume');
  expect(await cluster().client.get('d')).toBeDefined();
});

function clientWith(events: readonly WatchEvent[], taken: WatchEvent[] = []): Client {
  async function* iterate() {
    for (const event of events) {
      taken.push(event);
      yield await Promise.resolve(event);
    }
  }
  return {
    layout,
    watch: () => Object.assign(iterate(), { ready: new Promise(() => undefined) }),
  } as unknown as Client;
}

test('events about the watch go to standard error, or are JSON objects', async () => {
  const client = clientWith([
    { type: 'stale', groups: [2], ageMs: 2500, cursor: 'c1' },
    { type: 'resumed', cursor: 'c2' },
    { type: 'reset', reason: 'compacted', group: 2, cursor: 'c3' },
  ]);
  const ran = await start(['watch', 'e'], { client }).done;
  expect(ran.out).toBe('');
  expect(ran.err).toMatch(/^stale: .*group 2 for 2.5s.*\nresumed: .*\nreset \(compacted\): /);
  expect(objectsOf((await start(['watch', 'e', '--json'], { client }).done).out)).toEqual([
    { command: 'watch', event: 'stale', groups: [2], ageMs: 2500, cursor: 'c1' },
    { command: 'watch', event: 'resumed', cursor: 'c2' },
    { command: 'watch', event: 'reset', reason: 'compacted', group: 2, cursor: 'c3' },
  ]);
});

test('a stalled reader holds the watch back, and the cursor stays with the last written event', async () => {
  const change = { type: 'delete', key: Uint8Array.of(102), keyText: 'f', version: 1, revision: 1, group: 1 } as const;
  const events = ['c1', 'c2', 'c3'].map((cursor) => ({ ...change, hasMore: false, cursor }));
  const taken: WatchEvent[] = [];
  const writes: (() => void)[] = [];
  const output = new Writable({ write: (_chunk, _encoding, done) => void (writes.push(done) === 1 && done()) });
  const watching = start(['watch', 'f'], { client: clientWith(events, taken), output });
  await until(() => writes.length === 2);
  const done = watching.stop();
  await watching.streams.seeError('to resume');
  writes[1]?.();
  expect(cursorIn((await done).err)).toBe('c1');
  expect(taken).toHaveLength(2);
});
