/**
 * Writes keys whose deadlines lie before, in and after an outage, and asks every node how long they have left. Nothing
 * changes a deadline, so each key has one countdown.
 *
 * State: the keys that were written, and what the reads have shown of them.
 */
import type { GroupId } from '@kvorum/common';
import { encodeUtf8, groupOfKey, keysWith } from '@kvorum/common';
import type { Countdown, TtlSighting } from '../../checkers/index.ts';
import { DirectClient } from '../../world/direct-client.ts';
import type { ProcessId } from '../../world/network.ts';
import type { Application } from './application.ts';
import { atomic } from './application.ts';

const PREFIX = 'downtime/';
/** The number of most recently written keys that the reads examine. */
const RECENT = 12;

interface Subject {
  readonly countdown: Countdown;
  readonly key: Uint8Array;
  readonly group: GroupId;
}

export class DowntimeLoad {
  readonly sightings: TtlSighting[] = [];
  readonly #app: Application;
  readonly #subjects: Subject[] = [];
  /** The client of each running node. */
  readonly #clients = new WeakMap<object, DirectClient>();
  #writesInFlight = 0;

  constructor(app: Application) {
    this.#app = app;
  }

  get isIdle(): boolean {
    return this.#writesInFlight === 0;
  }

  write(ttlMs: number): void {
    const { host, core } = this.#app;
    const name = PREFIX + host.freshValue();
    const key = encodeUtf8(name);
    const proposedMs = host.world.nowMs;
    this.#writesInFlight += 1;
    this.#app.submit(atomic([], [{ type: 'put', key, value: key, expiry: { type: 'ttl', ttlMs } }]), (reply) => {
      this.#writesInFlight -= 1;
      if (reply instanceof Error || core.layout === undefined) return;
      const started = { proposedMs, decidedMs: host.world.nowMs };
      const countdown = { name, ttlMs, started, ended: undefined, hasExpired: false };
      this.#subjects.push({ countdown, key, group: groupOfKey(core.layout, key) });
    });
  }

  /** Deletes the keys, so that no group has a reason to tick. */
  clear(): void {
    const { start, end } = keysWith(encodeUtf8(PREFIX));
    for (const group of this.#app.groups) {
      this.#writesInFlight += 1;
      this.#app.submit({ type: 'delete-range', key: start, end }, () => (this.#writesInFlight -= 1), group);
    }
  }

  /** Reads a recent key at this node, from the leader or, if `mayReadLocally`, from the node's own replica. */
  look(process: ProcessId, mayReadLocally: boolean): void {
    const { world, random } = this.#app.host;
    if (this.#subjects.length === 0) return;
    const { countdown, key, group } = random.pick(this.#subjects.slice(-RECENT));
    const isLinearizable = !mayReadLocally || random.chance(0.5);
    const invokedMs = world.nowMs;
    const read = { type: 'read', group, query: { type: 'ttl', key } } as const;
    const localRead = { ...read, type: 'local-read', floor: undefined, ageMsMax: undefined, after: undefined } as const;
    this.#clientAt(process).send(isLinearizable ? read : localRead, (reply) => {
      if (reply.type !== 'ttl') return;
      const leftMs = reply.found?.expiresInMs;
      this.sightings.push({ countdown, invokedMs, returnedMs: world.nowMs, leftMs, isLinearizable });
    });
  }

  #clientAt(process: ProcessId): DirectClient {
    const { world } = this.#app.host;
    const node = world.node(process) as object;
    const client = this.#clients.get(node) ?? new DirectClient(world, process, 1);
    this.#clients.set(node, client);
    return client;
  }
}
