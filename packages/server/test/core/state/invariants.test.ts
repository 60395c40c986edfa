/** Each case breaks one invariant: it corrupts a table, or disables the method that upholds the invariant. */
import { defaultSettings, MetricsRegistry, NO_KEY } from '@kvorum/common';
import { InvariantViolation } from '@kvorum/consensus';
import { withStrictMode } from '@kvorum/common/internal';
import {
  execute,
  grant,
  GROUP,
  leased,
  leaseId,
  lock,
  putWith,
  Rig,
  step,
  VERSION_5,
} from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { GroupLimits } from '../../../src/core/support/group-limits.ts';
import { Reservations } from '../../../src/core/replication/contention/reservations.ts';
import { checkedStep } from '../../../src/core/replication/checked-step.ts';
import { EntryContext } from '../../../src/core/state/entry-context.ts';
import { DeadlineQueue } from '../../../src/core/state/expiry/deadline-queue.ts';
import { LockSet, LockUnion } from '../../../src/core/state/intents/lock-set.ts';
import { Invariants } from '../../../src/core/state/invariants.ts';
import { KeptReplies } from '../../../src/core/state/kept-replies.ts';
import { LockTable } from '../../../src/core/state/leases/lock-table.ts';

afterEach(() => void vi.restoreAllMocks());

const disable = (object, method, result?) => vi.spyOn(object, method).mockReturnValue(result);
const violation = (invariant) => new RegExp(`^group ${GROUP} at index \\d+ violates an invariant: ${invariant}`);

function prepare(operation) {
  return { type: 'prepare', key: operation.key, home: 2, base: 0, checks: [], operations: [operation] };
}

describe('a violation', () => {
  it('throws in strict mode, with the invariant, the group and the index', () => {
    const rig = new Rig();
    rig.tick(0);
    expect(() => rig.state.skip(7)).toThrow(
      new InvariantViolation('group 1 at index 7 violates an invariant: entries are applied in order, and once'),
    );
  });

  it('is counted each time in production, and logged once', () => {
    const metrics = new MetricsRegistry();
    const logger = { error: vi.fn() };
    const invariants = new Invariants(3, metrics, logger);
    invariants.moveTo(7);
    withStrictMode(false, () => {
      for (const holds of [false, true, false]) invariants.check(holds, 'all is well');
    });
    expect(metrics.value('invariant_violations_total')).toBe(2);
    expect(logger.error.mock.calls).toEqual([
      [expect.stringContaining('all is well'), { event: 'invariant.violated', group: 3, index: 7 }],
    ]);
  });

  it('does not keep a replica in production from applying its entry', () => {
    const rig = new Rig();
    const session = rig.openSession();
    rig.state.sessions.open(session + 1, 0);
    expect(withStrictMode(false, () => rig.openSession())).toBe(session + 1);
    expect(rig.metrics.value('invariant_violations_total')).toBe(1);
  });
});

it.each([
  { isStrict: true, checks: 200, audits: 10 },
  { isStrict: true, checks: 1000, audits: 2 },
  { isStrict: false, checks: 1, audits: 0 },
])('ten steps have $audits audits of $checks checks (strict mode: $isStrict)', ({ isStrict, checks, audits }) => {
  const invariants = new Invariants(GROUP, new MetricsRegistry());
  const audit = vi.fn(() => {
    for (let check = 0; check < checks; check += 1) invariants.check(true, 'all is well');
  });
  withStrictMode(isStrict, () => {
    for (let steps = 0; steps < 10; steps += 1) invariants.audit({ audit });
  });
  expect(audit).toHaveBeenCalledTimes(audits);
});

describe('a group with a session, a held lock and an intent on a leased key', () => {
  function open() {
    const rig = new Rig();
    rig.header = VERSION_5;
    const session = rig.openSession();
    const inSession = (command) => rig.apply([{ ...execute([command]), session }]);
    rig.runAll([grant(1), lock('lock', 2), putWith('other', leased(2)), prepare(step.put('locked', 'v', leased(1)))]);
    const { tables } = rig.state.coordination;
    const [intent] = tables.intents.all;
    const holder = tables.leases.get(leaseId(2));
    return { rig, session, inSession, intent, holder, summary: tables.history.table.summary, ...tables };
  }

  const faults = {
    'nothing changes a key that an intent has locked': ({ keys }) =>
      keys.set(b('locked'), 100, b('v'), new EntryContext()),
    'nothing ends a lease that an intent has locked': ({ leases }) => leases.end(leases.get(leaseId(1)), 100),
    'a new intent conflicts with no open one': ({ rig, intents }) => {
      vi.spyOn(intents, 'blockerOf').mockReturnValueOnce(Infinity);
      rig.run(prepare(step.put('locked', 'v')));
    },
    'an aborted attempt is below the watermark': ({ rig, decisions }) => {
      disable(decisions, 'raiseWatermark');
      rig.run({ type: 'resolve', key: NO_KEY, group: 2, intents: [{ revision: 1, base: 0 }] });
    },
    'intents are in the order of their revisions': ({ intents, intent }) => intents.add({ ...intent, revision: 1 }),
    'an open intent keeps its locks': ({ intent }) => intent.shared.push('kunlocked'),
    'an intent has the exclusive lock of each key that it writes': ({ intent }) => intent.writes.push({ key: b('x') }),
    'only open intents have locks': ({ intents, intent }) => {
      disable(LockSet.prototype, 'remove');
      intents.remove(intent.revision);
    },
    'the leased keys of the open intents are reserved': ({ intent }) => intent.writes.pop(),

    "a lease's deadline never moves closer": ({ leases, holder }) => leases.set({ ...holder, deadlineMs: 1 }),
    "a lease's claim never changes": ({ leases, holder }) => leases.set({ ...holder, claim: undefined }),
    'the claims of a lock have rising tokens and equal permits': ({ leases, holder }) =>
      leases.set({ ...holder, id: leaseId(3) }),
    'only the first claims of a lock get its permits': ({ rig, leases }) => {
      disable(leases, 'holds', true);
      rig.run(lock('lock', 3));
    },
    'a lease has its deadline in the queue': ({ rig }) => {
      disable(DeadlineQueue.prototype, 'set');
      rig.run(grant(3));
    },
    'a claim is in the queue of its lock': ({ leases, holder }) => leases.locks.remove(holder.claim),
    'a deadline and a claim end with their lease': ({ rig }) => {
      disable(LockTable.prototype, 'remove');
      rig.run({ type: 'lease-revoke', key: NO_KEY, lease: leaseId(2) });
    },
    'a leased key ends with its lease': ({ keys }) => keys.leased.attach(b('orphan'), leaseId(3)),

    'a new session has a new id': ({ rig }) => {
      rig.state.sessions.open(rig.state.applied.revision + 1, 0);
      rig.openSession();
    },
    'a session keeps the reply of an executed command': ({ rig, inSession }) => {
      disable(rig.state.sessions, 'remember');
      inSession(put('key', 'v'));
    },
    'a session was last used between its opening and now': ({ rig }) => rig.state.sessions.open(100, 0),
    'kept replies are in order, from the floor of their session on': ({ rig, session, inSession }) => {
      inSession(put('key', 'v'));
      disable(KeptReplies.prototype, 'forgetBelow');
      rig.state.sessions.admit(session, 5, 5, session, 0);
    },
    'the size of the kept replies is their sum': ({ rig, session }) => {
      const result = { type: 'added', version: 1, value: 1n };
      rig.state.sessions.remember(session, 1, result);
      Object.assign(result, { type: 'mismatch', value: b('grown') });
    },
    'the size of the sessions is their sum': ({ rig, session }) => rig.state.sessions.open(session, 0),

    'the history gets changes in the order of revisions': ({ keys }) =>
      keys.set(b('key'), 1, b('v'), new EntryContext()),
    'spans are in the order of their segments and revisions': ({ summary }) => summary.spans.push(summary.spans[0]),
    'the size of the history is that of its spans': ({ summary }) => Object.assign(summary.spans[0], { bytes: 1 }),
    'pending changes belong to an open intent': ({ intents, intent }) => intents.remove(intent.revision),
    'segment numbers are never reused': ({ summary }) => Object.assign(summary, { openNumber: -1 }),
    "the history's floor covers what it has dropped": ({ history }) => history.table.shiftSpan(),
  };

  it.each(Object.entries(faults))('checks that %s', (invariant, fault) => {
    const group = open();
    expect(() => {
      fault(group);
      group.rig.tick(0);
    }).toThrow(violation(invariant));
  });
});

describe('a leader with an active reservation', () => {
  function open() {
    const seat = {
      clock: { monotonicMs: () => 0 },
      settings: defaultSettings,
      limits: new GroupLimits(defaultSettings.limits),
    };
    const host = { inFlight: () => [], pass: vi.fn(), served: vi.fn(), wake: vi.fn() };
    const reservations = new Reservations(new Rig().state.coordination, seat, host);
    const reserve = (reservation, key) => {
      const command = { type: 'reserve', key: b(key), reads: [], writes: [b(key)] };
      reservations.take({ ...execute([command]), session: 1, reservation }, { reply: vi.fn() });
      reservations.advance();
    };
    reserve(1, 'key');
    return { reserve };
  }

  const faults = {
    'active reservations do not conflict': ({ reserve }) => {
      vi.spyOn(LockUnion.prototype, 'conflictsWith').mockReturnValueOnce(false);
      reserve(2, 'key');
    },
    'an active reservation holds its keys': ({ reserve }) => {
      vi.spyOn(LockUnion.prototype, 'add').mockReturnValueOnce();
      reserve(2, 'other');
    },
  };

  it.each(Object.entries(faults))('checks that %s', (invariant, fault) => {
    const leader = open();
    expect(() => fault(leader)).toThrow(violation(invariant));
  });
});

describe('a step of a log', () => {
  function stepWith(effect) {
    const log = { decidedIndex: 5, applicableIndex: 4, compactedIndex: 0, step: () => effect(log) };
    checkedStep(log, [], new Rig().state);
  }

  it.each([
    ['the decided index only grows', { decidedIndex: 4 }],
    ['only decided entries are applicable', { applicableIndex: 6 }],
    ['an entry is dropped only after its effects are durable', { compactedIndex: 1 }],
  ])('checks that %s', (invariant, change) => {
    expect(() => stepWith((log) => Object.assign(log, change))).toThrow(violation(invariant));
  });

  it("adds the group and the index to the protocol's own violation, which throws in production too", () => {
    const fail = () => {
      throw new InvariantViolation('a promise only grows');
    };
    expect(() => withStrictMode(false, () => stepWith(fail))).toThrow(violation('a promise only grows'));
  });
});
