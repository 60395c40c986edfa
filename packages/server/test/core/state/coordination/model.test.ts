/**
 * A replica that flushes, restarts and installs snapshots at random, against one that never does and against a plain
 * model.
 */
import type { Command, Expiry, TransactionOperation } from '@kvorum/common';
import { KEEP_EXPIRY, NO_EXPIRY } from '@kvorum/common';
import type { Steps } from '@kvorum/common/internal';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import {
  atomic,
  deleteRange,
  execute,
  fence,
  grant,
  GROUP,
  guard,
  leased,
  lock,
  renew,
  revoke,
  Rig,
  step,
  ttl,
  VERSION_4,
} from '@kvorum/test-support/core/rig';
import { add, b, put, remove, text } from '@kvorum/test-support/core/values';
import { sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import type { Batch, LoggedCommand } from '../../../../src/core/index.ts';
import {
  abort,
  commit,
  decide,
  forget,
  gist,
  intentOf,
  prepare,
  resolve,
} from '../../features/transactions/commands.ts';
import { Nemesis } from './nemesis.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

interface Key {
  readonly value: string;
  readonly deadlineMs?: number | undefined;
  readonly lease?: number | undefined;
}

class Model {
  keys = new Map<string, Key>();
  readonly leases = new Map<number, { ttlMs: number; deadlineMs: number }>();
  /** The claims of the one lock. */
  queue: { readonly lease: number; readonly token: number }[] = [];
  logMs = 0;
  leaseMs = 0;

  pass(elapsedMs: number, outageMs: number): void {
    this.logMs += elapsedMs;
    this.leaseMs += elapsedMs - outageMs;
    for (const [id, { deadlineMs }] of this.leases) if (deadlineMs <= this.leaseMs) this.#end(id);
    this.#drop(({ deadlineMs = Infinity }) => deadlineMs <= this.logMs);
  }

  /** `revision` is that of the command. */
  apply(command: Command, revision: number): void {
    const { key } = command;
    switch (command.type) {
      case 'put':
        return this.#commit([{ ...command, expiry: NO_EXPIRY }]);
      case 'add':
        return this.#commit([{ ...command, expiry: KEEP_EXPIRY }]);
      case 'delete':
        return this.#commit([command]);
      case 'atomic':
        if (command.checks.every((check) => check.type === 'lock' && check.token === this.queue[0]?.token))
          this.#commit(command.operations);
        return;
      case 'delete-range':
        return this.#drop((_, name) => name >= text(key));
      case 'lock':
        if (!this.queue.some(({ lease }) => lease === command.lease))
          this.queue.push({ lease: command.lease, token: revision });
        return this.#grant(command.lease, command.ttlMs);
      case 'lease-grant':
        return this.#grant(command.lease, command.ttlMs);
      case 'lease-renew':
        return command.leases.filter((id) => this.leases.has(id)).forEach((id) => this.#grant(id, 1000));
      case 'lease-revoke':
        return this.#end(command.lease);
      default:
        return [...this.leases.keys()].forEach((id) => this.#end(id));
    }
  }

  /** The value, and the time that it has left. */
  look(name: string): unknown[] {
    const { value, deadlineMs, lease } = this.keys.get(name) ?? {};
    const part = this.leases.get(lease ?? 0);
    return [value, deadlineMs === undefined ? part && part.deadlineMs - this.leaseMs : deadlineMs - this.logMs];
  }

  #commit(operations: readonly TransactionOperation[]): void {
    const keys = new Map(this.keys);
    for (const operation of operations) {
      const name = text(operation.key);
      const old = keys.get(name);
      if (operation.type === 'delete') keys.delete(name);
      if (!('expiry' in operation)) continue;
      const { expiry } = operation;
      if (expiry.type === 'lease' && !this.leases.has(expiry.lease)) return;
      let value = operation.type === 'put' ? text(operation.value) : old?.value;
      if (operation.type === 'add') value = String(BigInt(value ?? 0) + operation.delta);
      const keeps = expiry.type === 'keep' || (expiry.type === 'initial-ttl' && old !== undefined);
      if (value !== undefined) keys.set(name, { ...(keeps ? old : this.#lifetime(expiry)), value });
    }
    this.keys = keys;
  }

  #lifetime(expiry: Expiry): Omit<Key, 'value'> {
    if ('ttlMs' in expiry) return { deadlineMs: this.logMs + expiry.ttlMs };
    return expiry.type === 'lease' ? { lease: expiry.lease } : {};
  }

  #grant(id: number, ttlMs: number): void {
    this.leases.set(id, { ttlMs, deadlineMs: this.leaseMs + ttlMs });
  }

  #end(id: number): void {
    this.leases.delete(id);
    this.queue = this.queue.filter(({ lease }) => lease !== id);
    this.#drop(({ lease }) => lease === id);
  }

  #drop(isGone: (key: Key, name: string) => boolean): void {
    for (const [name, key] of this.keys) if (isGone(key, name)) this.keys.delete(name);
  }
}

/** `tokens` are those of the claims of the one lock. */
function drawCommand(noise: Noise, tokens: readonly number[]): Command {
  const pick = <T>(items: readonly T[]): T => items[noise.below(items.length)] as T;
  const lease = 1 + noise.below(4);
  const drawStep = (): TransactionOperation => {
    const [key, ttlMs] = [pick(KEYS), 100 * (1 + noise.below(9))];
    const expiry = pick<Expiry>([NO_EXPIRY, KEEP_EXPIRY, ttl(ttlMs), { type: 'initial-ttl', ttlMs }, leased(lease)]);
    return pick([
      step.put(key, String(noise.below(9)), expiry),
      step.add(key, 1n, { expiry }),
      step.touch(key, expiry),
      step.delete(key),
      step.get(key),
    ]);
  };
  const key = pick(KEYS);
  const steps = [drawStep(), drawStep(), drawStep()];
  const guarded = atomic(steps, [guard('l', tokens[noise.below(2)] ?? 1)]);
  if (noise.below(40) === 0) return pick([fence(), deleteRange(key)]);
  if (noise.below(2) === 0) return pick([atomic(steps), atomic(steps), guarded]);
  return pick([put(key, '0'), add(key, 1n), remove(key), grant(lease), lock('l', lease), renew(lease), revoke(lease)]);
}

/** Also that of an overdue key. */
function storedValue(rig: Rig, key: string): string | undefined {
  const found = rig.state.coordination?.tables?.keys.get(b(key));
  return found && text(found.value);
}

/**
 * From seed 7 on, the entries have cluster version 4 and most may expire nothing. The model still expires everything at
 * once.
 */
const SEEDS = sampleOf(seedsUpTo(12), 12);
const hasBacklog = (seed: number): boolean => seed >= 7;
const drawLimit = (noise: Noise, seed: number) => (hasBacklog(seed) ? Number(noise.below(12) === 0) : undefined);

it.each(SEEDS)('replicas agree with each other and with the model (seed %i)', (seed) => {
  const noise = new Noise(seed);
  const [model, calm, peer, nemesis] = [new Model(), new Rig(), new Rig(), new Nemesis()];
  if (hasBacklog(seed)) for (const rig of [calm, peer, nemesis.rig]) rig.header = VERSION_4;
  const log: Batch[] = [];
  const watched = new Map<string, string | undefined>();
  const kinds = new Set<string>();
  for (let index = 0; index < 400; index += 1) {
    const elapsedMs = 50 * noise.below(4);
    const outageMs = noise.below(5) === 0 ? elapsedMs : 0;
    model.pass(elapsedMs, outageMs);
    const command = drawCommand(
      noise,
      model.queue.map(({ token }) => token),
    );
    const commands = [execute([command])];
    const expiredKeysMax = drawLimit(noise, seed);
    log.push({ elapsedMs, outageMs, commands, expiredKeysMax });
    const [expected, ...others] = [calm, peer, nemesis.rig].map((rig) => ({
      replies: rig.apply(commands, elapsedMs, outageMs, expiredKeysMax),
      events: rig.takeEvents(),
    }));
    expect(others).toEqual([expected, expected]);
    model.apply(command, calm.state.applied.revision);

    for (const event of expected?.events ?? []) {
      const [, kind = '', key = '', value] = event.split(/[ =]/);
      kinds.add(kind);
      if (kind === 'reset') for (const each of KEYS) watched.set(each, storedValue(calm, each));
      else watched.set(key, value);
    }
    nemesis.act(noise, log, peer);
    const { rig } = nemesis;
    expect(KEYS.map((key) => [rig.get(key), rig.ttl(key)?.expiresInMs])).toEqual(KEYS.map((key) => model.look(key)));
    // The event of an overdue key comes with its removal.
    const expectedValue = (key: string) => (hasBacklog(seed) ? storedValue(calm, key) : model.keys.get(key)?.value);
    expect(KEYS.map((key) => watched.get(key))).toEqual(KEYS.map(expectedValue));
    if (KEYS.some((key) => storedValue(calm, key) !== undefined && !model.keys.has(key))) kinds.add('overdue');
    expect(rig.lock('l')?.holders[0]?.token).toBe(model.queue[0]?.token);
  }
  nemesis.finishFlush();
  expect(nemesis.rig.flush().storage.dump(GROUP)).toEqual(calm.flush().storage.dump(GROUP));
  expect([...kinds]).toEqual(expect.arrayContaining(['put', 'delete', 'expired', 'granted', 'released']));
  expect(kinds.has('overdue')).toBe(hasBacklog(seed));
});

/** What the steps depend on: the guard, and after it the keys. */
function seenBy({ checks, operations }: Steps, rig: Rig): unknown {
  if (checks.some((check) => check.type === 'lock' && rig.lock('l', check.token)?.claim !== 'held')) return 'lock-lost';
  return operations.map(({ key }) => [rig.get(text(key)), { ...rig.ttl(text(key)), expiresInMs: 0 }]);
}

/** Turns most transactions into prepares and decisions, and finishes the open intents in any order. */
function drawTwoPhase(noise: Noise, rig: Rig, open: readonly number[]): Command {
  const remote = { group: 2, revision: 1 + noise.below(3) };
  const base = Math.max(0, rig.state.applied.revision - noise.below(20));
  const intent = open[noise.below(4)];
  if (intent !== undefined && noise.below(2) === 0) return noise.below(3) === 0 ? abort(intent) : commit(intent);
  if (noise.below(10) === 0) return noise.below(2) === 0 ? resolve(remote, base) : forget(remote);
  const command = drawCommand(noise, rig.lock('l')?.holders.map(({ token }) => token) ?? []);
  if (command.type !== 'atomic' || noise.below(4) === 0) return command;
  const operations = command.operations.slice(noise.below(3));
  return noise.below(4) === 0 ? decide(operations, [remote], base) : prepare(operations, command.checks);
}

it.each(SEEDS)('replicas agree on intents, and what an open intent has read never changes (seed %i)', (seed) => {
  const noise = new Noise(seed);
  const [calm, peer, nemesis] = [new Rig(), new Rig(), new Nemesis()];
  if (hasBacklog(seed)) for (const rig of [calm, peer, nemesis.rig]) rig.header = VERSION_4;
  const log: Batch[] = [];
  const open = new Map<number, { readonly steps: Steps; seen: unknown }>();
  const outcomes = new Set<string | undefined>();
  const apply = (logged: LoggedCommand, elapsedMs: number, expiredKeysMax?: number) => {
    log.push({ elapsedMs, outageMs: 0, commands: [logged], expiredKeysMax });
    const [expected, ...others] = [calm, peer, nemesis.rig].map((rig) => ({
      reply: rig.apply([logged], elapsedMs, 0, expiredKeysMax)[0],
      events: rig.takeEvents(),
      revision: rig.state.applied.revision,
    }));
    expect(others).toEqual([expected, expected]);
    nemesis.act(noise, log, peer);
    return expected?.reply?.type === 'results' ? expected.reply.results[0] : undefined;
  };
  for (let index = 0; index < 600; index += 1) {
    if (noise.below(150) === 0) {
      apply({ type: 'recover', after: 0 }, 0);
      for (const intent of open.values()) intent.seen = undefined;
    }
    const command = drawTwoPhase(noise, calm, [...open.keys()]);
    const result = apply(execute([command]), 50 * noise.below(4), drawLimit(noise, seed));
    outcomes.add(`${command.type} ${gist(result)}`);
    if (command.type === 'finish') open.delete(Math.max(...command.commit, ...command.abort));
    if (command.type === 'prepare' && result?.type === 'verdict')
      open.set(intentOf(result), { steps: command, seen: seenBy(command, calm) });
    for (const { steps, seen } of open.values()) if (seen !== undefined) expect(seenBy(steps, calm)).toEqual(seen);
    if ([...(calm.state.coordination?.tables?.intents.all ?? [])].some(({ overdue }) => overdue.length > 0))
      outcomes.add('overdue');
  }
  apply(execute([abort(...open.keys())]), 1000);
  expect(KEYS.filter((key) => calm.ttl(key)?.expiresInMs !== undefined)).toEqual([]);
  expect([calm.state.coordination?.tables?.leases.size, gist(apply(execute([fence()]), 0))]).toEqual([0, 'fenced']);
  nemesis.finishFlush();
  expect(nemesis.rig.flush().storage.dump(GROUP)).toEqual(calm.flush().storage.dump(GROUP));
  const expected = [
    'prepare committed',
    'prepare conflict',
    'decide committed',
    'decide conflict',
    'atomic busy',
    'overdue',
  ];
  expect([...outcomes]).toEqual(expect.arrayContaining(expected));
});
