import type { Command, CommandOutcome, Page, ScanQuery } from '@kvorum/common';
import {
  defaultLimits,
  defaultSettings,
  defaultTimings,
  encodeCommands,
  MetricsRegistry,
  PAGE_BYTES_MAX,
  PAGE_BYTES_READ_MAX,
} from '@kvorum/common';
import { MemoryStateStorage, Noise } from '@kvorum/testing';
import { describe, expect, it, vi } from 'vitest';
import { add, b, cas, casVersion, createMachine, put, remove, text } from '@kvorum/test-support/core/values';
import { runsOf } from '@kvorum/test-support/sample';
import type { LoggedCommand } from '../../../../src/core/index.ts';
import { decodeBatch, encodeBatch } from '../../../../src/core/index.ts';
import type { AppliedReply } from '../../../../src/core/state/group-state.ts';
import { GroupState } from '../../../../src/core/state/group-state.ts';

/** The machine in the state of a group, which knows sessions and versions. */
class Machine {
  readonly storage = new MemoryStateStorage();
  state = this.#open();

  constructor() {
    this.storage.commits.immediate = true;
  }

  #open(): GroupState {
    return new GroupState(1, this.storage, createMachine(1, this.storage), {
      settings: defaultSettings,
      metrics: new MetricsRegistry(),
    });
  }

  /** As after a restart: what was not flushed is gone. */
  reopen(): void {
    this.state = this.#open();
  }

  applyBatch(batch: Uint8Array): AppliedReply[] {
    return this.state.apply(this.state.applied.index, batch);
  }

  apply(commands: readonly LoggedCommand[], elapsedMs = 0): AppliedReply[] {
    return this.applyBatch(encodeBatch({ elapsedMs, outageMs: 0, commands }));
  }

  /** One command of the node's own, without a session. */
  run(command: Command): unknown {
    return this.call(0, 0, command);
  }

  open(): number {
    const [reply] = this.apply([{ type: 'open-session' }]);
    if (reply?.type !== 'session') throw new Error('no session');
    return reply.session;
  }

  call(session: number, sequence: number, command: Command, floor = 0, elapsedMs?: number): CommandOutcome | undefined {
    const commands = [{ sequence, command }];
    const [reply] = this.apply(
      [{ type: 'execute', session, floor, after: 0, commands: encodeCommands(commands) }],
      elapsedMs,
    );
    return reply?.type === 'results' ? reply.results[0] : undefined;
  }

  get(key: string): string | undefined {
    const answer = this.state.query({ type: 'get', key: b(key) });
    return answer.type === 'value' && answer.found ? `${text(answer.found.value)}@${answer.found.version}` : undefined;
  }

  page(asked: Partial<ScanQuery> = {}): Page {
    const all = { key: b(''), end: undefined, reverse: false, detail: 'values', keysMax: 1000 } as const;
    const answer = this.state.query({ type: 'scan', ...all, ...asked });
    if (answer.type !== 'page') throw new Error('no page');
    return answer;
  }

  flush(): void {
    const flush = this.state.startFlush();
    if (flush === undefined) return;
    this.storage.write(1, flush.records);
    flush.flushed();
  }
}

describe('commands', () => {
  it('put writes, and answers with the new version', () => {
    const machine = new Machine();
    expect(machine.run(put('k', 'one'))).toEqual({ type: 'written', version: 1 });
    expect(machine.run(put('k', 'two'))).toEqual({ type: 'written', version: 2 });
    expect(machine.get('k')).toBe('two@2');
  });

  it('cas writes if the value is the expected one', () => {
    const machine = new Machine();
    expect(machine.run(cas('k', undefined, 'one'))).toEqual({ type: 'written', version: 1 });
    expect(machine.run(cas('k', 'one', 'two'))).toEqual({ type: 'written', version: 2 });
    expect(machine.run(cas('k', 'one', 'three'))).toEqual({ type: 'mismatch', version: 2, value: b('two') });
    expect(machine.run(cas('k', undefined, 'three'))).toEqual({ type: 'mismatch', version: 2, value: b('two') });
    expect(machine.run(cas('absent', 'one', 'two'))).toEqual({ type: 'mismatch', version: 0, value: undefined });
    expect([machine.get('k'), machine.get('absent')]).toEqual(['two@2', undefined]);
  });

  it('cas tells an empty value from none', () => {
    const machine = new Machine();
    expect(machine.run(cas('k', '', 'x'))).toEqual({ type: 'mismatch', version: 0, value: undefined });
    machine.run(put('k', ''));
    expect(machine.run(cas('k', undefined, 'x'))).toEqual({ type: 'mismatch', version: 2, value: b('') });
    expect(machine.run(cas('k', '', 'x'))).toEqual({ type: 'written', version: 4 });
  });

  it('cas-version writes if the version is the expected one; 0 expects no key', () => {
    const machine = new Machine();
    expect(machine.run(casVersion('k', 1, 'x'))).toEqual({ type: 'mismatch', version: 0, value: undefined });
    expect(machine.run(casVersion('k', 0, 'one'))).toEqual({ type: 'written', version: 2 });
    expect(machine.run(casVersion('k', 0, 'two'))).toEqual({ type: 'mismatch', version: 2, value: b('one') });
    expect(machine.run(casVersion('k', 2, 'two'))).toEqual({ type: 'written', version: 4 });
    expect(machine.get('k')).toBe('two@4');
  });

  it('delete removes, and says whether there was something', () => {
    const machine = new Machine();
    expect(machine.run(remove('k'))).toEqual({ type: 'deleted', existed: false, version: 0 });
    machine.run(put('k', 'one'));
    expect(machine.run(remove('k'))).toEqual({ type: 'deleted', existed: true, version: 3 });
    expect(machine.get('k')).toBeUndefined();
    expect(machine.run(casVersion('k', 3, 'x'))).toEqual({ type: 'mismatch', version: 0, value: undefined });
    expect(machine.run(put('k', 'two'))).toEqual({ type: 'written', version: 5 });
  });

  it('add treats an absent key as 0, and fails on a non-numeric value or an overflow', () => {
    const machine = new Machine();
    expect(machine.run(add('n', 5n))).toEqual({ type: 'added', version: 1, value: 5n });
    expect(machine.run(add('n', -7n))).toEqual({ type: 'added', version: 2, value: -2n });
    expect(machine.get('n')).toBe('-2@2');
    machine.run(put('k', 'text'));
    expect(machine.run(add('k', 1n))).toEqual({ type: 'failed', code: 'not-a-number' });
    machine.run(put('max', `${2n ** 63n - 1n}`));
    expect(machine.run(add('max', 1n))).toEqual({ type: 'failed', code: 'out-of-range' });
    expect([machine.get('k'), machine.get('max')]).toEqual(['text@3', `${2n ** 63n - 1n}@5`]);
  });

  it.each(['a put', 'an installed state'])('are visible in a range that an earlier scan found empty: %s', (source) => {
    const machine = new Machine();
    machine.run(put('k20', 'stored'));
    machine.flush();
    for (let key = 10; key < 50; key += 1) {
      machine.run(put(`k${key}`, 'gone'));
      machine.run(remove(`k${key}`));
    }
    expect(machine.page().count).toBe(0);
    if (source === 'a put') machine.run(put('k20', 'again'));
    else machine.state.reload();
    expect(machine.page().entries.map(({ key }) => text(key))).toEqual(['k20']);
  });

  it('are visible to forward and reverse scans at once, flushed or not', () => {
    const machine = new Machine();
    const noise = new Noise(11);
    const model = new Map<string, string>();
    for (let step = 0; step < runsOf(2000); step += 1) {
      const name = `k${noise.below(30)}`;
      if (noise.below(3) === 0) {
        model.delete(name);
        machine.run(remove(name));
      } else {
        model.set(name, String(step));
        machine.run(put(name, String(step)));
      }
      if (noise.below(20) === 0) machine.flush();
      const [from, to] = [`k${noise.below(30)}`, noise.below(4) === 0 ? undefined : `k${noise.below(30)}`];
      const reverse = noise.below(2) === 0;
      const keysMax = 1 + noise.below(12);
      const wanted = [...model].sort(([a], [c]) => (a < c ? -1 : 1));
      if (reverse) wanted.reverse();
      const within = wanted.filter(([key]) => key >= from && (to === undefined || key < to));
      const { entries, count, next } = machine.page({
        key: b(from),
        end: to === undefined ? undefined : b(to),
        reverse,
        keysMax,
      });
      const seen = entries.map(({ key, value }) => [text(key), value && text(value)]);
      expect(seen).toEqual(within.slice(0, keysMax));
      expect(count).toBe(seen.length);
      const rest = within[keysMax];
      expect(next && text(next)).toBe(rest && (reverse ? seen.at(-1)?.[0] : rest[0]));
    }
  });

  it('that write large values shorten a scan page, down to one entry', () => {
    const machine = new Machine();
    for (const name of ['a', 'b', 'c']) machine.run(put(name, 'x'.repeat(PAGE_BYTES_MAX)));
    machine.flush();
    expect(machine.page()).toMatchObject({ count: 1, next: b('b') });
    expect(machine.page({ detail: 'keys' }).entries.map(({ value }) => value)).toEqual(Array(3).fill(undefined));
    expect(machine.page({ detail: 'count' })).toMatchObject({ count: 3, entries: [], next: undefined });
    expect(machine.page({ keysMax: 0 })).toMatchObject({ count: 0, next: b('a') });
    // To count them takes reading them.
    machine.run(put('a', 'x'.repeat(PAGE_BYTES_READ_MAX)));
    expect(machine.page({ detail: 'count' })).toMatchObject({ count: 1, next: b('b') });
    expect(machine.storage.openViews).toBe(0);
  });

  it('give versions that strictly grow, across deletes, flushes and reloads', () => {
    const machine = new Machine();
    const noise = new Noise(3);
    let last = 0;
    for (let step = 0; step < 300; step += 1) {
      const command = noise.below(3) === 0 ? remove('k') : put('k', String(step));
      const result = machine.run(command) as { version: number; existed?: boolean };
      if (result.existed !== false) {
        expect(result.version).toBeGreaterThan(last);
        last = result.version;
      }
      if (noise.below(10) === 0) {
        machine.flush();
        machine.reopen();
      }
    }
  });
});

describe('sessions in the machine', () => {
  it('give a retry its first result, even after a delete of the key and a restart', () => {
    const machine = new Machine();
    const session = machine.open();
    const first = machine.call(session, 1, cas('k', undefined, 'one'));
    expect(first).toEqual({ type: 'written', version: 2 });
    machine.run(remove('k'));
    expect(machine.call(session, 1, cas('k', undefined, 'one'))).toEqual(first);
    expect(machine.get('k')).toBeUndefined();
    machine.flush();
    machine.reopen();
    expect(machine.call(session, 1, cas('k', undefined, 'one'))).toEqual(first);
    expect(machine.get('k')).toBeUndefined();
  });

  it('execute a command once if a batch repeats it, in one request or in two', () => {
    const machine = new Machine();
    const session = machine.open();
    const command = { sequence: 1, command: cas('k', undefined, 'one') };
    const request = {
      type: 'execute',
      session,
      floor: 0,
      after: 0,
      commands: encodeCommands([command, command]),
    } as const;
    const replies = machine.apply([request, request]);
    const written = { type: 'written', version: 2 };
    expect(replies).toEqual([1, 2].map(() => ({ type: 'results', results: [written, written] })));
  });

  it('refuse a sequence number below the floor or beyond the window, and an unknown session', () => {
    const machine = new Machine();
    const session = machine.open();
    machine.call(session, 5, put('k', 'one'), 5);
    expect(machine.call(session, 4, put('k', 'two'), 5)).toMatchObject({ type: 'refused', code: 'bad-request' });
    const far = 5 + defaultLimits.sessionWindowMax;
    expect(machine.call(session, far, put('k', 'two'), 5)).toMatchObject({ type: 'refused', code: 'busy' });
    expect(machine.call(99, 1, put('k', 'two'))).toMatchObject({ type: 'refused', code: 'session-expired' });
    expect(machine.get('k')).toBe('one@2');
  });

  it('expire by log time', () => {
    const machine = new Machine();
    const session = machine.open();
    expect(machine.call(session, 1, put('k', 'one'), 0, 1000)).toMatchObject({ type: 'written' });
    const late = defaultTimings.sessionIdleMs + 1;
    expect(machine.call(session, 2, put('k', 'two'), 0, late)).toMatchObject({ code: 'session-expired' });
    expect(machine.call(session, 1, put('k', 'two'))).toMatchObject({ code: 'session-expired' });
    expect(machine.get('k')).toBe('one@2');
  });
});

describe('replicas', () => {
  it('that apply the same batches have identical records, however they flush and restart', () => {
    const batches = randomBatches(400);
    const run = (seed: number): { records: unknown; replies: AppliedReply[][] } => {
      const machine = new Machine();
      const noise = new Noise(seed);
      const replies = batches.map((batch) => {
        const applied = machine.applyBatch(batch);
        if (noise.below(5) === 0) machine.flush();
        if (noise.below(20) === 0) {
          machine.flush();
          machine.reopen();
        }
        return applied;
      });
      machine.flush();
      return { records: machine.storage.dump(1), replies };
    };
    const one = run(1);
    for (const seed of [2, 3]) {
      const other = run(seed);
      expect(other.replies).toEqual(one.replies);
      expect(other.records).toEqual(one.records);
    }
    const results = one.replies.flat().flatMap((reply) => (reply.type === 'results' ? reply.results : []));
    expect(results).toEqual(expect.arrayContaining([expect.objectContaining({ code: 'session-expired' })]));
  });

  it('encode a decoded batch to the same bytes', () => {
    for (const batch of randomBatches(50)) expect(encodeBatch(decodeBatch(batch))).toEqual(batch);
  });
});

function randomBatches(count: number): Uint8Array[] {
  const noise = new Noise(77);
  const key = (): string => `k${noise.below(6)}`;
  const value = (): string => `v${noise.below(4)}`;
  const command = (): Command => {
    const kind = noise.below(6);
    if (kind === 5) return add(`n${noise.below(3)}`, BigInt(noise.below(100)) - 50n);
    if (kind === 0) return remove(key());
    if (kind === 1) return cas(key(), noise.below(2) === 0 ? undefined : value(), value());
    if (kind === 2) return casVersion(key(), noise.below(300), value());
    return put(key(), value());
  };
  return Array.from({ length: count }, () => {
    const elapsedMs = noise.below(40) === 0 ? defaultTimings.sessionIdleMs : noise.below(50);
    const outageMs = noise.below(3) === 0 ? noise.below(elapsedMs + 1) : 0;
    const commands = Array.from({ length: noise.below(6) }, (): LoggedCommand => {
      if (noise.below(8) === 0) return { type: 'open-session' };
      const floor = noise.below(6);
      return {
        type: 'execute',
        session: noise.below(60),
        floor,
        after: 0,
        commands: encodeCommands(
          Array.from({ length: 1 + noise.below(3) }, () => ({
            sequence: floor + noise.below(6),
            command: command(),
          })),
        ),
      };
    });
    return encodeBatch({ elapsedMs, outageMs, commands });
  });
}

describe('a stored key that was read', () => {
  function readOnce(): Machine {
    const machine = new Machine();
    machine.run(put('k', 'one'));
    machine.flush();
    machine.get('k');
    return machine;
  }

  it('is served again without a storage read', () => {
    const machine = readOnce();
    const search = vi.spyOn(machine.storage, 'get');
    expect(machine.get('k')).toBe('one@1');
    expect(search).not.toHaveBeenCalled();
  });

  it.each([
    [put('k', 'two'), 'two@2'],
    [remove('k'), undefined],
  ])('reflects a later put or delete, before and after a flush', (command, expected) => {
    const machine = readOnce();
    machine.run(command);
    expect(machine.get('k')).toBe(expected);
    machine.flush();
    expect(machine.get('k')).toBe(expected);
  });

  it('is dropped from the cache when the state is reloaded', () => {
    const [machine, other] = [readOnce(), new Machine()];
    other.run(put('k', 'other'));
    machine.storage.write(1, other.state.startFlush()?.records ?? []);
    machine.state.reload();
    expect(machine.get('k')).toBe('other@1');
  });
});
