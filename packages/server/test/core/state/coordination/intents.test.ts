import type { Command } from '@kvorum/common';
import { encodeCommands, LEASE_KEYS_MAX } from '@kvorum/common';
import { INTENTS_PER_GROUP_MAX } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import {
  atomic,
  deleteRange,
  execute,
  fence,
  grant,
  guard,
  leased,
  link,
  lock,
  names,
  putAll,
  putWith,
  renew,
  revoke,
  Rig,
  step,
  ttl,
  leaseId,
} from '@kvorum/test-support/core/rig';
import { add, b, cas, casVersion, put, remove } from '@kvorum/test-support/core/values';
import { tooMuchWork } from '../../../../src/core/state/state-machine.ts';
import {
  absent,
  abort,
  commit,
  decide,
  exists,
  forget,
  gist,
  intentOf,
  prepare,
  resolve,
} from '../../features/transactions/commands.ts';

const plant = (rig: Rig, ...share: Parameters<typeof prepare>): number => intentOf(rig.run(prepare(...share)));
const isDue = ({ state }: Rig): boolean => (state.machine.dueInMs?.(state.applied) ?? Infinity) <= 0;

function openSession(rig: Rig): (command: Command) => string | undefined {
  const session = rig.openSession();
  return (command) => {
    const [reply] = rig.apply([{ ...execute([]), session, commands: encodeCommands([{ sequence: 1, command }]) }]);
    return reply?.type === 'results' ? gist(reply.results[0]) : undefined;
  };
}

describe('an intent', () => {
  it('takes effect at its own revision, also after a restart', () => {
    const rig = new Rig();
    rig.runAll([put('gone', 'v'), put('touched', 'old')]);
    const intent = plant(rig, [step.put('new', 'v'), step.delete('gone'), step.touch('touched', ttl(500))]);
    expect(['new', 'gone'].map((key) => rig.get(key))).toEqual([undefined, 'v']);
    rig.reopen().run(commit(intent));
    expect(['new', 'gone', 'touched'].map((key) => rig.get(key))).toEqual(['v', undefined, 'old']);
    expect([rig.ttl('new'), rig.ttl('touched')]).toMatchObject([{ version: intent }, { version: 2, expiresInMs: 500 }]);
  });

  it('leaves no trace if it aborts, and a later finish is only acknowledged', () => {
    const rig = new Rig();
    const intent = plant(rig, [step.put('k', 'v')]);
    expect(rig.runAll([abort(intent), commit(intent)]).map(gist)).toEqual(['settled', 'settled']);
    expect([rig.get('k'), gist(rig.run(put('k', 'w')))]).toEqual([undefined, 'written']);
  });

  const writes = [put('k', 'v'), remove('k'), add('k', 1n), cas('k', undefined, 'v'), casVersion('k', 0, 'v')];

  it.each([...writes, atomic([step.put('k', 'v')]), deleteRange('j', 'l'), fence()])(
    'makes $type busy on a key that it has checked, until it commits',
    (command) => {
      const rig = new Rig();
      const intent = plant(rig, [], [absent('k')]);
      expect(gist(rig.reopen().run(command))).toBe('busy');
      rig.run(commit(intent));
      expect(gist(rig.run(command))).not.toBe('busy');
    },
  );

  it('lets others read the keys it read, but not write them or read the keys it wrote', () => {
    const rig = new Rig();
    plant(rig, [step.get('read'), step.put('written', 'v')]);
    const others = [step.get('read'), step.put('read', 'v'), step.get('written')];
    expect(others.map((each) => gist(rig.run(prepare([each]))))).toEqual(['committed', 'conflict', 'conflict']);
    expect(others.map((each) => gist(rig.run(decide([each], []))))).toEqual(['committed', 'conflict', 'conflict']);
    expect(others.map((each) => gist(rig.run(atomic([each]))))).toEqual(['committed', 'busy', 'busy']);
    expect(gist(rig.run(deleteRange('a', 'read')))).toBe('range-deleted');
  });

  it('of a rejected or failed prepare still locks the keys that caused that outcome', () => {
    const rig = new Rig();
    const shares = [prepare([], [exists('a')]), prepare([step.add('b', 1n, { max: 0n })])];
    expect(rig.runAll(shares).map(gist)).toEqual(['rejected', 'out-of-range']);
    expect(rig.runAll([put('a', '1'), put('b', '-1')]).map(gist)).toEqual(['busy', 'busy']);
  });

  it('does not exempt the checks that it blocks from the work limit of their entry', () => {
    const rig = new Rig();
    rig.run(put('large', 'v'.repeat(2 ** 20)));
    plant(rig, [step.get('k')]);
    const blocked = atomic(
      [step.put('k', 'v')],
      Array.from({ length: 9 }, () => exists('large')),
    );
    expect(rig.runAll([blocked, blocked])[1]).toMatchObject(tooMuchWork);
  });

  it('makes a write busy, and a retry with the same sequence number succeeds after the abort', () => {
    const rig = new Rig();
    const send = openSession(rig);
    const intent = plant(rig, [step.get('k')]);
    expect(send(put('k', 'v'))).toBe('busy');
    rig.run(abort(intent));
    expect(send(put('k', 'v'))).toBe('written');
  });
});

describe('a lease', () => {
  const breakLease: Command = { type: 'lease-break', key: b(''), lease: leaseId(1) };
  const shares: [string, Parameters<typeof prepare>][] = [
    ['guard', [[], [guard('l', 1)]]],
    ['check of its key', [[], [exists('k')]]],
    ['write of a new key', [[step.put('new', 'v', leased(1))]]],
  ];

  function withLease(): Rig {
    const rig = new Rig();
    rig.runAll([lock('l', 1), lock('l', 2, { ttlMs: 60_000 }), putWith('k', leased(1)), link(1, 2, 1)]);
    return rig;
  }

  it.each(shares)('neither ends nor hands its lock over while an intent has a %s', (_, share) => {
    const rig = withLease();
    const intent = plant(rig, ...share);
    expect(rig.runAll([revoke(1), breakLease, link(1, 2, 9)]).map(gist)).toEqual(['busy', 'busy', 'busy']);
    expect([rig.tick(5000), isDue(rig)]).toEqual([[], false]);
    expect([rig.reopen().tick(0), isDue(rig), rig.lock('l', 1)?.claim]).toEqual([[], false, 'held']);
    rig.run(commit(intent));
    expect([rig.get('k'), rig.get('new'), rig.lock('l', 2)?.claim]).toEqual([undefined, undefined, 'held']);
  });

  it('that is overdue rejects new guards, so overlapping intents cannot keep it alive', () => {
    const rig = withLease();
    const [first, second] = [1, 2].map(() => plant(rig, [], [guard('l', 1)])) as [number, number];
    rig.tick(1000);
    for (const intent of [first, second]) {
      expect(gist(rig.run(prepare([], [guard('l', 1)])))).toBe('conflict');
      expect(gist(rig.reopen().run(prepare([], [guard('l', 1)])))).toBe('conflict');
      rig.run(commit(intent));
    }
    expect(gist(rig.run(prepare([], [guard('l', 1)])))).toBe('lock-lost');
  });

  it('survives if it is renewed while an intent delays its expiry', () => {
    const rig = withLease();
    const intent = plant(rig, [step.get('k')]);
    rig.tick(1000);
    rig.runAll([renew(1), commit(intent)]);
    expect([rig.tick(999), rig.get('k')]).toEqual([[], 'v']);
    rig.tick(1);
    expect(rig.get('k')).toBeUndefined();
  });

  it("counts an intent's new keys against its key limit, and no key twice", () => {
    const rig = new Rig();
    const keys = names(LEASE_KEYS_MAX - 2);
    rig.runAll([grant(1), putAll(keys, leased(1))]);
    const intent = plant(
      rig,
      [...keys, 'promised'].map((key) => step.put(key, 'w', leased(1))),
    );
    const results = rig.reopen().runAll([putWith('last', leased(1)), putWith('beyond', leased(1))]);
    expect(results.map(gist)).toEqual(['committed', 'limit-exceeded']);
    rig.run(abort(intent));
    expect(gist(rig.run(putWith('beyond', leased(1))))).toBe('committed');
  });
});

describe('a TTL', () => {
  it('that is due waits for intents that read the key, rejects new ones, and then expires', () => {
    const rig = new Rig();
    rig.run(putWith('k', ttl(100)));
    const intents = [1, 2].map(() => plant(rig, [], [exists('k')]));
    expect([rig.tick(100), isDue(rig)]).toEqual([[], false]);
    for (const intent of intents) {
      expect([rig.reopen().get('k'), gist(rig.run(prepare([step.get('k')])))]).toEqual(['v', 'conflict']);
      rig.run(abort(intent));
    }
    expect(rig.takeEvents()).toEqual([expect.stringContaining('expired k')]);
  });

  it.each([
    [commit, 'v'],
    [abort, undefined],
  ])('that an intent extends ends only if it aborts: %#', (finish, value) => {
    const rig = new Rig();
    rig.run(putWith('k', ttl(100)));
    const intent = plant(rig, [step.touch('k', ttl(900))]);
    rig.tick(200);
    rig.run(finish(intent));
    expect(rig.get('k')).toBe(value);
  });
});

describe("a transaction's home group", () => {
  const intent = { group: 2, revision: 7 };

  it('answers commit only for the intent that a commit record names, until it is forgotten', () => {
    const rig = new Rig();
    rig.run(decide([step.put('k', 'v')], [intent]));
    const asked = [intent, { ...intent, revision: 8 }, { ...intent, group: 3 }];
    expect(rig.reopen().runAll(asked.map((each) => resolve(each)))).toMatchObject([
      { commit: [7] },
      { abort: [8] },
      { abort: [7] },
    ]);
    rig.run(forget(intent));
    expect(rig.reopen().state.coordination?.tables?.decisions.size).toBe(0);
  });

  it('keeps no commit record if its own share fails', () => {
    const rig = new Rig();
    expect(gist(rig.run(decide([step.add('k', 1n, { max: 0n })], [intent])))).toBe('out-of-range');
    expect(rig.run(resolve(intent))).toMatchObject({ abort: [7] });
  });

  it('refuses to commit an attempt that it has resolved as aborted, but commits a later attempt', () => {
    const rig = new Rig();
    rig.runAll([put('a', ''), resolve(intent, 1), resolve(intent, 0)]);
    expect(gist(rig.reopen().run(decide([], [intent], 1)))).toBe('conflict');
    rig.run(resolve(intent, Number.MAX_SAFE_INTEGER));
    expect(gist(rig.run(decide([], [intent], rig.state.applied.revision)))).toBe('committed');
  });
});

describe('after a recovery', () => {
  it('no earlier attempt commits', () => {
    const rig = new Rig();
    const send = openSession(rig);
    rig.apply([{ type: 'recover', after: 0 }]);
    expect(send(decide([step.put('k', 'v')], []))).toBe('session-expired');
  });

  it('a finish omits the keys whose lease has ended, and releases every lock', () => {
    const rig = new Rig();
    rig.runAll([grant(1), putWith('touched', leased(1))]);
    const intent = plant(rig, [
      step.put('leased', 'v', leased(1)),
      step.touch('touched', ttl(500)),
      step.put('k', 'v'),
    ]);
    rig.apply([{ type: 'recover', after: 0 }]);
    rig.run(commit(intent));
    expect(['leased', 'touched', 'k'].map((key) => rig.reopen().get(key))).toEqual([undefined, undefined, 'v']);
    expect(gist(rig.run(fence()))).toBe('fenced');
  });
});

describe('a group refuses further prepares', () => {
  it('at its limit of intents, all of which one finish ends', { tags: 'release' }, () => {
    const rig = new Rig();
    const shares = names(INTENTS_PER_GROUP_MAX).map((key) => prepare([step.put(key, 'v')]));
    const intents = [0, 1, 2, 3].flatMap((part) =>
      rig.runAll(shares.slice(1024 * part, 1024 * (part + 1))).map(intentOf),
    );
    expect(gist(rig.reopen().run(prepare([step.get('other')])))).toBe('busy');
    rig.run(commit(...intents));
    expect(gist(rig.run(prepare([step.get('other')])))).toBe('committed');
  });

  it('at its limit of bytes', () => {
    const rig = new Rig();
    const value = 'v'.repeat(2 ** 20);
    const [first = 0] = names(16).map((key) => plant(rig, [step.put(key, value)]));
    expect(gist(rig.run(prepare([step.get('other')])))).toBe('busy');
    rig.run(abort(first));
    expect(gist(rig.run(prepare([step.get('other')])))).toBe('committed');
  });
});
