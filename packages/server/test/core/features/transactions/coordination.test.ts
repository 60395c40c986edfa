/** The rules are those in the header of coordination.ts. */
import type { Command } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { grant, leased, step } from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { abort, distributed, exists, once, prepare, resolve } from './commands.ts';
import { A, B, C, LoneGroups, Pending } from './lone-groups.ts';

const increment = (...keys: string[]) => distributed(keys.map((key) => step.add(key, 1n)));
const NO_INTENTS = [0, 0, 0];
const UNCHANGED = [undefined, undefined, undefined];

describe('the first attempt (rule 1)', () => {
  it('prepares all other shares at once, and replies before the finish', () => {
    const groups = new LoneGroups();
    groups.hold('prepare 2', 'finish 2');
    const pending = groups.write(increment(A, B, C));
    expect(groups.names).toEqual(['prepare 2', 'prepare 3']);
    groups.last('prepare 2').deliver();
    expect(pending.state).toBe('committed');
    expect(groups.values(A, B, C)).toEqual(['1', undefined, '1']);
    groups.last('finish 2').deliver();
    expect([groups.values(B), groups.intents]).toEqual([['1'], NO_INTENTS]);
  });

  it('reports each intent, whose revision is the version of its keys', () => {
    const groups = new LoneGroups();
    for (const value of 'abc') groups.write(put(C, value));
    const { outcome } = groups.write(distributed([A, B, C].map((key) => step.put(key, 'v'))));
    const [home, ...others] = [A, B, C].map((key) => groups.read({ type: 'get', key: put(key, '').key }).answer);
    const versionOf = (reply: typeof home): number => (reply?.type === 'value' ? (reply.found?.version ?? 0) : 0);
    expect(outcome).toMatchObject({
      outcome: { results: [home, ...others].map((reply) => ({ version: versionOf(reply) })) },
      intents: others.map((reply, place) => ({ group: 2 + place, revision: versionOf(reply) })),
    });
    // A causal or sequential read that has seen one part of the transaction then asks for all others.
    expect(versionOf(home)).toBeGreaterThan(versionOf(others[1]));
    expect(groups.replica(2).applied?.revision).toBeGreaterThan(versionOf(home));
  });

  it("prepares with the client's principal, so that only a lease's owner can use the lease", () => {
    const groups = new LoneGroups();
    const writeAs = (principal: number, group: number, command: Command): string | undefined => {
      const { answer } = groups.submit({ type: 'open-session', group, principal });
      const session = answer?.type === 'session' ? answer.session : 0;
      return groups.submit({ ...groups.request(command, group), session, principal }).state;
    };
    writeAs(7, 2, grant(1));
    const command = distributed([step.get(A), step.put(B, 'v', leased(1))]);
    expect([writeAs(8, 1, command), writeAs(7, 1, command)]).toEqual(['forbidden', 'committed']);
  });

  it('writes nothing if a check fails, and gives a retry the same rejection', () => {
    const groups = new LoneGroups();
    const request = groups.request(distributed(increment(A, B).operations, [exists(C)]));
    expect(groups.submit(request).state).toBe('rejected');
    groups.write(put(C, 'v'));
    expect(groups.submit(request).state).toBe('rejected');
    expect([groups.values(A, B), groups.intents]).toEqual([[undefined, undefined], NO_INTENTS]);
  });
});

describe('after a conflict (rule 2)', () => {
  it('the shares are prepared in the order of their groups, and wait', () => {
    const groups = new LoneGroups();
    const blocker = groups.plant(1, prepare([step.get(A)]));
    const pending = groups.write(increment(B, C, A));
    expect(groups.names).toEqual(['prepare 3', 'prepare 1', 'prepare 1', 'finish 3']);
    expect([pending.state, groups.intents]).toEqual(['waiting', [1, 0, 0]]);
    groups.send(1, abort(blocker));
    expect(groups.names.slice(4, 8)).toEqual(['prepare 2', 'prepare 3', 'finish 2', 'decide 2']);
    expect([pending.state, groups.values(A, B, C), groups.intents]).toEqual(['committed', ['1', '1', '1'], NO_INTENTS]);
  });

  it('transactions that lock in opposite orders all commit, without any timeout', () => {
    const groups = new LoneGroups();
    const orders = [increment(A, B, C), increment(C, B, A), increment(B, A, C)];
    const all = [...orders, ...orders, ...orders].map((command) => groups.enqueue(groups.request(command)));
    groups.settle();
    expect(new Set(all.map(({ state }) => state))).toEqual(new Set(['committed']));
    expect(groups.values(A, B, C)).toEqual(['9', '9', '9']);
  });

  it('a lock that is never released ends the transaction as busy, with no lock of its own left', () => {
    const groups = new LoneGroups();
    groups.down.add(1);
    groups.plant(3, prepare([step.get(C)]));
    const pending = groups.write(increment(B, C));
    groups.rounds(6);
    expect([pending.state, groups.values(A, B, C), groups.intents]).toEqual(['busy', UNCHANGED, [0, 0, 1]]);
  });

  it('the retry of a refused transaction keeps its age', () => {
    const groups = new LoneGroups();
    const writeOf = (value: string) => groups.request(distributed([B, C].map((key) => step.put(key, value))));
    groups.down.add(1);
    const blocker = groups.plant(3, prepare([step.get(C)]));
    const older = writeOf('older');
    const refused = groups.submit(older);
    groups.rounds(6);
    expect(refused.state).toBe('busy');
    groups.submit(older);
    const ages = groups.sent.flatMap(({ command }) => (command.type === 'prepare' ? (command.ageMs ?? []) : []));
    expect(ages.at(-1)).toBeGreaterThan(0);
    groups.send(3, abort(blocker));
    expect(groups.values(B, C)).toEqual(['older', 'older']);
  });

  it('an attempt that the watermark has overtaken is repeated', () => {
    const groups = new LoneGroups();
    groups.hold('decide 1');
    const pending = groups.write(increment(A, B));
    groups.send(1, resolve({ group: 3, revision: 1 }, 1000));
    groups.last('decide 1').deliver();
    expect(groups.names.filter((name) => name === 'decide 1')).toHaveLength(2);
    expect([pending.state, groups.values(A, B), groups.intents]).toEqual(['committed', ['1', '1'], NO_INTENTS]);
  });
});

it('decides nothing once its replica is closed (rule 3)', () => {
  const groups = new LoneGroups();
  groups.hold('prepare 2');
  const pending = groups.write(increment(A, B));
  groups.replica(1).close();
  groups.replicas.delete(1);
  groups.last('prepare 2').deliver();
  expect([pending.state, groups.tables(2).intents.size]).toEqual(['not-leader', 0]);
});

describe('an intent (rule 4)', () => {
  it('stays if the outcome of decide is unknown, because a successor may decide that entry', () => {
    const groups = new LoneGroups();
    groups.hold('decide 1');
    const pending = groups.write(increment(A, B));
    groups.last('decide 1').refuse('outcome-unknown');
    expect([pending.state, groups.intents]).toEqual(['outcome-unknown', [0, 1, 0]]);
    groups.last('decide 1').deliver(new Pending());
    groups.rounds(4);
    expect([groups.values(A, B), groups.intents]).toEqual([['1', '1'], NO_INTENTS]);
  });

  it('that was resolved as aborted cannot be committed by a late decide', () => {
    const groups = new LoneGroups();
    groups.hold('decide 1');
    groups.write(increment(A, B));
    groups.replaceCoordinator();
    groups.rounds(4);
    expect(groups.intents).toEqual(NO_INTENTS);
    const late = new Pending();
    groups.last('decide 1').deliver(late);
    expect([late.state, groups.values(A, B, C)]).toEqual(['conflict', UNCHANGED]);
  });

  it.each(['not-leader', 'busy', 'too-large'] as const)('is dropped at once if decide is refused as %s', (code) => {
    const groups = new LoneGroups();
    groups.hold('decide 1');
    const pending = groups.write(increment(A, B));
    groups.last('decide 1').refuse(code);
    expect([pending.state, groups.values(A, B, C), groups.intents]).toEqual([code, UNCHANGED, NO_INTENTS]);
  });

  it('of a duplicated prepare aborts, also while home has the commit record of the first', () => {
    const groups = new LoneGroups();
    groups.hold('forget 1');
    groups.write(increment(A, B));
    groups.last('prepare 2').deliver(new Pending());
    expect(groups.intents).toEqual([0, 1, 0]);
    groups.rounds(4);
    expect([groups.values(A, B), groups.intents]).toEqual([['1', '1'], NO_INTENTS]);
  });

  it('of a retry aborts if the first attempt has committed meanwhile', () => {
    const groups = new LoneGroups();
    groups.hold('decide 1');
    const request = groups.request(increment(A, B));
    groups.submit(request);
    groups.last('decide 1').refuse('outcome-unknown');
    groups.hold('prepare 2');
    const retry = groups.submit(request);
    const first = new Pending();
    groups.last('decide 1').deliver(first);
    groups.rounds(3);
    groups.last('prepare 2').deliver();
    expect(retry.outcome).toEqual(first.outcome);
    expect([retry.state, groups.values(A, B), groups.intents]).toEqual(['committed', ['1', '1'], NO_INTENTS]);
  });

  it('of a request with a used idempotency key aborts', () => {
    const groups = new LoneGroups();
    const [first, second] = [1, 2].map(() => groups.write(once(increment(A, B))).outcome);
    expect(second).toEqual(first);
    expect([groups.values(A, B), groups.intents]).toEqual([['1', '1'], NO_INTENTS]);
  });
});

describe('a refusal (rule 5)', () => {
  it('is unavailable if a participant has no leader, and releases the other locks', () => {
    const groups = new LoneGroups();
    groups.down.add(3);
    const pending = groups.write(increment(A, B, C));
    expect(pending.outcome).toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('group 3') as string,
    });
    expect([groups.values(A, B, C), groups.intents]).toEqual([UNCHANGED, NO_INTENTS]);
  });

  it.each([
    ['outcome-unknown', 'unavailable'],
    ['too-large', 'too-large'],
    ['busy', 'busy'],
  ] as const)('of a prepare as %s reaches the client as %s', (code, told) => {
    const groups = new LoneGroups();
    groups.hold('prepare 2');
    const pending = groups.write(increment(A, B, C));
    groups.last('prepare 2').refuse(code);
    expect([pending.state, groups.values(A, B, C), groups.intents]).toEqual([told, UNCHANGED, NO_INTENTS]);
  });

  it.each([[[]], [[{ group: 3, revision: 1 }]]])('is unavailable if a vote has the wrong intents %j', (intents) => {
    const groups = new LoneGroups();
    groups.hold('prepare 2');
    const pending = groups.write(increment(A, B));
    const vote = { type: 'verdict', outcome: { type: 'committed', version: 1, results: [] }, intents } as const;
    groups.last('prepare 2').answer({ type: 'results', results: [vote], served: { node: 1, ballot: 1, revision: 1 } });
    expect([pending.state, groups.values(A, B, C)]).toEqual(['unavailable', UNCHANGED]);
  });

  it('is replaced by the stored result if the session or the idempotency key has one', () => {
    const groups = new LoneGroups();
    const request = groups.request(increment(A, B));
    const first = [groups.submit(request), groups.write(once(increment(A, B)))];
    groups.down.add(2);
    const again = [groups.submit(request), groups.write(once(increment(A, B)))];
    expect(again.map(({ outcome }) => outcome)).toEqual(first.map(({ outcome }) => outcome));
    expect(groups.values(A, B)).toEqual(['2', '2']);
  });
});

describe('the coordinator', () => {
  it('lets a retry join its running transaction', () => {
    const groups = new LoneGroups();
    groups.hold('prepare 2');
    const request = groups.request(increment(A, B));
    const both = [groups.submit(request), groups.submit(request)];
    expect(groups.names).toEqual(['prepare 2']);
    groups.last('prepare 2').deliver();
    expect(both.map(({ state }) => state)).toEqual(['committed', 'committed']);
  });

  it('keeps a slow transaction from being resolved', () => {
    const groups = new LoneGroups();
    groups.hold('prepare 3');
    const pending = groups.write(increment(A, B, C));
    groups.rounds(10);
    expect([groups.names.includes('resolve 1'), groups.intents]).toEqual([true, [0, 1, 0]]);
    groups.last('prepare 3').deliver();
    expect(pending.state).toBe('committed');
  });

  it('resolves the intent of a lost attempt while the retry waits for it', () => {
    const groups = new LoneGroups();
    const request = groups.request(increment(B, A));
    groups.hold('decide 2');
    groups.submit(request);
    groups.last('decide 2').refuse('outcome-unknown');
    const retry = groups.submit(request);
    groups.rounds(3);
    expect([retry.state, groups.values(A, B), groups.intents]).toEqual(['committed', ['1', '1'], NO_INTENTS]);
  });

  it('fails its running transactions with unavailable once stopped, and sends nothing more', () => {
    const groups = new LoneGroups();
    groups.hold('prepare 2');
    const pending = groups.write(increment(A, B));
    groups.replaceCoordinator();
    groups.last('prepare 2').deliver();
    expect([pending.state, groups.names]).toEqual(['unavailable', ['prepare 2']]);
  });
});

it.each([
  [once, [b(B), b(C)]],
  [(command: Command) => command, undefined],
])("lists the other shares' keys only for an idempotency key (%#)", (wrap, keys) => {
  const groups = new LoneGroups();
  expect(groups.write(wrap(increment(A, B, C))).state).toBe('committed');
  expect(groups.last('decide 1').command).toMatchObject({ otherKeys: keys });
});
