import { startTestCluster } from '@kvorum/testing';
import { describe, expect, test, vi } from 'vitest';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { diagnose, reportOutages } from '../src/locks/diagnose.ts';
import { listProcesses } from '../src/locks/process-list.ts';

const skipping = skippableTime();
const { cluster, begin, run } = useCluster();
const stateOf = (name: string) => cluster().client.mutex(name).state();
const FREE = { holders: [], waiting: 0 };

test('"lock" holds the lock until Ctrl-C, while contenders wait or exit with 75', async () => {
  // The TTL outlasts every deadline, so only a release frees the lock.
  const lock = ['lock', 'a', '--ttl', '1h'];
  const first = begin(lock);
  await first.streams.seeError('holding the lock "a"');
  expect(await run(['lock', 'a', '--no-wait'])).toMatchObject({ status: 75, out: '' });
  const late = await run(['lock', 'a', '--wait', '20ms', '--json', '--', 'never-run']);
  expect(late).toEqual({
    status: 75,
    out: '{"command":"lock","name":"a","event":"not-acquired","reason":"held"}\n',
    err: '',
  });
  expect(await begin(lock).stop()).toMatchObject({ status: 130, out: '' });

  const second = begin(lock);
  const released = await first.stop();
  await second.streams.seeError('holding');
  expect(released.status).toBe(130);
  expect(Number((await second.stop()).out)).toBeGreaterThan(Number(released.out));
  await vi.waitFor(async () => expect(await stateOf('a')).toMatchObject(FREE), 60_000);
});

test('an outage is told apart from a held lock', async () => {
  await using down = await startTestCluster({ nodes: 1, partitions: 1 });
  down.kill(1);
  const name = Uint8Array.of(97);
  const stop = new AbortController();
  const onOutage = vi.fn(() => stop.abort());
  const reporting = reportOutages(down.client, name, stop.signal, onOutage);
  expect(await skipping(diagnose(down.client, name, stop.signal))).toMatchObject({ reason: 'unavailable' });
  await skipping(reporting);
  expect(onOutage).toHaveBeenCalledWith(expect.stringContaining('the cluster is unavailable'));
});

test.each([
  ['put k v --ttl 50ms', '--ttl must be from 100ms to 3650000d, not "50ms"; nothing was applied'],
  ['touch k 3650001d', 'the TTL must be from 100ms to 3650000d, not "3650001d"; nothing was applied'],
  ['lease grant 2d', 'the TTL must be from 1s to 1d, not "2d"; nothing was applied'],
  ['lock k --ttl 10ms', '--ttl must be from 1s to 1d, not "10ms"; nothing was applied'],
  ['lock k --permits 1001', '--permits must be from 1 to 1000, not "1001"; nothing was applied'],
  ['unlock k', 'a lock is released when'],
  ['put k v EX 10', 'a TTL is written as --ttl 10s'],
])('%s is refused in the terms of the command line', async (line, message) => {
  expect(await run(line)).toMatchObject({ status: 1, err: expect.stringContaining(message) as string });
});

test('--permits admits that many holders', async () => {
  const holders = [1, 2].map(() => begin(['lock', 'b', '--permits', '2']));
  for (const { streams } of holders) await streams.seeError('holding');
  expect((await run(['lock', 'b', '--permits', '2', '--no-wait'])).status).toBe(75);
  expect(await run(['lock', 'b'])).toMatchObject({ status: 1, err: expect.stringContaining('--permits') as string });
  await Promise.all(holders.map((holder) => holder.stop()));
});

test('guarded writes succeed only while the lock is held', async () => {
  const held = await cluster().client.mutex('c').acquire();
  const writes = [
    'put {c}x 1',
    'cas {c}x 1 2',
    'add {c}x',
    'touch {c}x 1h',
    'persist {c}x',
    'delete {c}x',
    "txn 'add {c}y'",
  ];
  const script = writes.map((write) => `${write} --lock c --fencing-token ${held.token}`).join('\n');
  expect(await run(script)).toMatchObject({ status: 0, err: '' });
  await held.release();
  const refused = await run(script, { json: true, continueOnError: true });
  expect(refused.status).toBe(3);
  expect(objectsOf(refused.out)).toMatchObject(writes.map(() => ({ error: { code: 'lock-lost' } })));
});

test('an observer follows the leaders of an election', async () => {
  const observer = begin(['elect', 'd', '--observe']);
  await observer.streams.seeError('no leader');
  for (const value of ['one', 'two']) {
    const leader = begin(['elect', 'd', value]);
    await leader.streams.seeError('holding');
    await observer.streams.see(`${leader.streams.out.trim()}\t${value}\n`);
    await leader.stop();
  }
  expect((await observer.stop()).status).toBe(130);
});

describe.runIf(process.platform !== 'win32')('with a command', () => {
  const env = { PATH: process.env['PATH'] };
  const isRunning = (pid: number) => listProcesses().some((entry) => entry.pid === pid);

  test('passes arguments, the guard and the exit status', async () => {
    const script = 'printf "%s\\n" "$KVORUM_LOCK_NAME $KVORUM_FENCING_TOKEN $0"; exit 7';
    const ran = await run(['lock', 'e\\x41', '--json', '--', 'sh', '-c', script, '$HOME; \\x41'], { env });
    const [acquired = '', printed, exited = ''] = ran.out.split('\n');
    const { token } = JSON.parse(acquired) as { token: number };
    expect({ status: ran.status, printed }).toEqual({ status: 7, printed: `e\\x41 ${token} $HOME; \\x41` });
    expect(JSON.parse(exited)).toMatchObject({ event: 'exited', status: 7 });
    expect(await stateOf('e')).toMatchObject(FREE);
  });

  test('--json starts an event on a new line after unfinished output', async () => {
    const { out } = await run(['lock', 'i', '--json', '--', 'printf', 'hi'], { env });
    expect(out).toMatch(/^\{.*"acquired".*\}\nhi\n\{.*"exited".*\}\n$/);
  });

  test.each([
    ['./no-such-program', 127],
    ['/', 126],
  ])('releases the lock if %s cannot be run', async (program, status) => {
    expect(await run(['lock', 'f', '--', program], { env })).toMatchObject({ status, out: '' });
    expect(await stateOf('f')).toMatchObject(FREE);
  });

  test('a lost lock kills the command and its orphans, even if they ignore SIGTERM', async () => {
    const script = 'trap "" TERM; (sleep 60 >/dev/null 2>&1 & echo $!); echo $$; echo started; sleep 60';
    const holder = begin(['lock', 'g', '--kill-after', '50ms', '--', 'sh', '-c', script], { env });
    await holder.streams.see('started');
    const pids = holder.streams.out.split('\n').slice(0, 2).map(Number);
    expect(pids.map(isRunning)).toEqual([true, true]);
    const { leases } = cluster().client;
    for (const { id } of await leases.list()) await leases.revoke(id);
    expect(await holder.done).toMatchObject({
      status: 76,
      err: expect.stringMatching(/"g" was lost, so the command was stopped: lease \w+ was revoked/) as string,
    });
    expect(pids.map(isRunning)).toEqual([false, false]);
  });

  test('a signal reaches the command, which holds the lock until it has ended', async () => {
    const script = 'trap "echo hangup" HUP; trap "exit 9" TERM; echo started; for i in 1 2 3; do sleep 20 & wait; done';
    const holder = begin(['lock', 'h', '--', 'sh', '-c', script], { env });
    // The newest listener is the command's; a real signal would also reach the test runner's.
    const signal = (name: NodeJS.Signals) => process.listeners(name)[0]?.(name);
    await holder.streams.see('started');
    signal('SIGHUP');
    await holder.streams.see('hangup');
    expect((await stateOf('h')).holders).toHaveLength(1);
    signal('SIGTERM');
    expect((await holder.done).status).toBe(9);
    expect(await stateOf('h')).toMatchObject(FREE);
  });
});
