/**
 * Creates many keys, leases and locks whose deadlines are close together, and looks for them with every kind of read
 * and check. Nothing extends a deadline, so each has one countdown.
 *
 * State: what was created, and what the operations have seen of it.
 */
import type { Command, Expiry, GroupId } from '@kvorum/common';
import { drawLeaseId, encodeUtf8, groupOfKey, KEEP_EXPIRY, keysWith, NO_KEY } from '@kvorum/common';
import type { Operation } from '@kvorum/client/core';
import type { Countdown, Sighting } from '../../checkers/index.ts';
import type { Application, Reply } from './application.ts';
import { atomic } from './application.ts';
import type { Program } from './applications.ts';

const TTL_MS_MAX = 1200;
const KEYS_PER_BATCH = 30;
/**
 * The number of most recently created subjects that the operations examine. Those subjects are near their deadlines.
 */
const RECENT = 24;

interface Subject {
  readonly countdown: Countdown;
  /** The text from which the keys and the lock take their names. */
  readonly tag: string;
  readonly group: GroupId;
  readonly lease: number | undefined;
}

export class ExpiryLoad implements Program {
  readonly sightings: Sighting[] = [];
  readonly #subjects: Subject[] = [];

  run(app: Application): void {
    app.repeat((done) => this.#create(app, () => app.after(200, done)));
    for (let readers = 0; readers < 3; readers += 1) app.repeat((done) => this.#look(app, done));
  }

  /** The sightings either of leases with their keys and locks, or of keys with a TTL. */
  sightingsOf(kind: 'lease' | 'ttl'): Sighting[] {
    const subjects = this.#subjects.filter(({ lease }) => (lease === undefined ? 'ttl' : 'lease') === kind);
    const countdowns = new Set(subjects.map(({ countdown }) => countdown));
    return this.sightings.filter(({ countdown }) => countdowns.has(countdown));
  }

  /** Creates either keys with a TTL, or a lock with keys on its lease. */
  #create(app: Application, done: () => void): void {
    const { random, world } = app.host;
    const { layout } = app.core;
    if (layout === undefined) return done();
    const tag = `{${app.host.freshValue()}}`;
    const group = groupOfKey(layout, encodeUtf8(tag));
    const ttlMs = random.int(1000, TTL_MS_MAX);
    const lease = random.chance(0.5) ? drawLeaseId(random, group) : undefined;
    const proposedMs = world.nowMs;
    let decidedMs: number | undefined;
    const expiry: Expiry = lease === undefined ? { type: 'ttl', ttlMs } : { type: 'lease', lease };
    const puts = Array.from({ length: KEYS_PER_BATCH }, (_, place) => {
      return { type: 'put', key: encodeUtf8(`${tag}${place}`), value: encodeUtf8('0'), expiry } as const;
    });
    const putKeys = (): void =>
      app.submit(atomic([], puts), (reply) => {
        const started = { proposedMs, decidedMs: decidedMs ?? world.nowMs };
        const countdown = { name: tag, ttlMs, started, ended: undefined, hasExpired: false };
        if (resultOf(reply)?.type === 'committed') this.#subjects.push({ countdown, tag, group, lease });
        done();
      });
    if (lease === undefined) return putKeys();
    const claim = {
      type: 'lock',
      key: encodeUtf8(tag),
      lease,
      ttlMs,
      permits: 1,
      waits: false,
      value: NO_KEY,
    } as const;
    app.submit(claim, (reply) => {
      decidedMs = world.nowMs;
      if (resultOf(reply)?.type === 'claim') putKeys();
      else done();
    });
  }

  #look(app: Application, done: () => void): void {
    const { random, world } = app.host;
    if (this.#subjects.length === 0) return done();
    const subject = random.pick(this.#subjects.slice(-RECENT));
    const operation = random.pick(operationsOn(subject, random.int(0, KEYS_PER_BATCH - 1)));
    const invokedMs = world.nowMs;
    const onReply = (reply: Reply): void => {
      const isPresent = showsPresence(reply);
      const { countdown } = subject;
      if (isPresent !== undefined)
        this.sightings.push({ countdown, by: operation.type, invokedMs, returnedMs: world.nowMs, isPresent });
      done();
    };
    const address = { group: subject.group, splits: 0 };
    app.submit(operation, onReply, ['scan', 'lease-link'].includes(operation.type) ? address : undefined);
  }
}

function operationsOn({ tag, lease }: Subject, place: number): Operation[] {
  const key = encodeUtf8(`${tag}${place}`);
  const { start, end } = keysWith(encodeUtf8(tag));
  const onKeys: Operation[] = [
    { type: 'get', key },
    { type: 'ttl', key },
    { type: 'scan', key: start, end, reverse: false, detail: 'count', keysMax: KEYS_PER_BATCH },
    atomic([{ type: 'exists', key }], [{ type: 'add', key, delta: 1n, expiry: KEEP_EXPIRY }]),
  ];
  if (lease === undefined) return onKeys;
  const readLease: Command = { type: 'lease-link', key: NO_KEY, lease, part: undefined };
  return [...onKeys, readLease, { type: 'lock-state', key: encodeUtf8(tag), token: 0 }];
}

function resultOf(reply: Reply): Extract<Reply, { type: 'result' }>['result'] | undefined {
  return reply instanceof Error || reply.type !== 'result' ? undefined : reply.result;
}

/** Whether the reply shows that the key, lease or lock exists. Undefined if the operation has failed. */
function showsPresence(reply: Reply): boolean | undefined {
  if (reply instanceof Error) return reply.code === 'lease-expired' ? false : undefined;
  if (reply.type === 'page') return reply.count > 0 || (reply.next === undefined ? false : undefined);
  if (reply.type === 'lock-state') return reply.holders.length > 0;
  if (reply.type === 'result') return reply.result.type === 'committed' || reply.result.type === 'lease';
  return 'found' in reply && reply.found !== undefined;
}
