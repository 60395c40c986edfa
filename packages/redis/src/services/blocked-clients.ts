/**
 * The clients of this node that wait for a key, in order of arrival. A blocked command is a watch and a retry, so
 * waiting writes nothing.
 *
 * A change of the key wakes the first client, and a client that was woken wakes the next when it leaves. Reading a
 * stream takes nothing from it, so there a change wakes all. A newcomer leaves an element to each client ahead of it. A
 * push at this node does not rely on the watch: it serves the clients before it is answered.
 *
 * The consumers of a group have their own line, so a change wakes one of them. The key's deletion does so too, because
 * it ends their commands. If the latest read has left a backlog, one is woken for each entry, and they share a commit.
 *
 * State: a line of clients for each key and type or group, with its watch. Invariant: a watch opens before the attempt
 * that its first wake causes, so no change is missed.
 */
import { createHash } from 'node:crypto';
import type { Watch, WatchEvent } from '@kvorum/client';
import { KvorumError } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';
import type { Wait } from '../commands/command.ts';
import type { GroupRead } from '../data/draft.ts';
import { BATCH_KEYS_MAX, CUT_OFF_MS_MAX } from '../limits.ts';
import { ReplyError, toBytes } from '../resp/reply.ts';
import type { OwnCluster } from './cluster/own-cluster.ts';

interface Line {
  readonly key: string;
  /** Whether its clients pop elements, read a stream, or consume one as a group. */
  readonly kind: 'pop' | 'read' | 'consume';
  readonly places: Set<Place>;
  /** The latest read of its consumers. */
  read?: Omit<GroupRead, 'key' | 'group'>;
  /** Whether a consumer outside the line, such as one at another node, has had the group's latest delivery. */
  isOvertaken?: boolean;
  watch: Watch | undefined;
  /** Since when the watch has been opening or stale. */
  staleSinceMs?: number | undefined;
}

/** The longest delay of a timer. Node.js fires a longer timer at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/** The most lines of a node, each with a watch. The watches share one client, whose connection may have 10,000. */
const LINES_MAX = 9000;
const POPPED = ['list', 'zset'] as const;
const FULL = `ERR clients are blocked on ${LINES_MAX} keys at this node; block on fewer keys, or use another node`;

export class BlockedClients {
  /** The place of each attempt of a blocked command. */
  readonly attempts = new WeakMap<object, Place>();
  readonly #cluster: OwnCluster;
  readonly #cutOffMs: number;
  readonly #lines = new Map<string, Line>();

  constructor(cluster: OwnCluster, waitMs: number) {
    this.#cluster = cluster;
    this.#cutOffMs = Math.max(CUT_OFF_MS_MAX, waitMs);
  }

  /**
   * Adds a client to the lines of its keys, before its first attempt. `Place.leave` must follow. Fails if the node has
   * no room for the keys.
   */
  enter(type: Wait['type'], keys: readonly string[], account: ClientAccount, group?: string): Place {
    const streamKind = group === undefined ? 'read' : 'consume';
    const prefix = group === undefined ? type : digestOf(group);
    if (this.#lines.size + keys.length > LINES_MAX)
      this.#makeRoom(
        keys.map((key) => `${prefix} ${key}`),
        account,
      );
    const lines = keys.map((key) => {
      const name = `${prefix} ${key}`;
      const line: Line = this.#lines.get(name) ?? {
        key,
        kind: type === 'stream' ? streamKind : 'pop',
        places: new Set(),
        watch: undefined,
      };
      this.#lines.set(name, line);
      return [name, line] as const;
    });
    const forget = (): void => {
      for (const [name, line] of lines)
        if (line.places.size === 0 && line.watch === undefined && this.#lines.get(name) === line)
          this.#lines.delete(name);
    };
    return new Place(
      account,
      lines.map(([, line]) => line),
      (line) => this.#follow(line),
      forget,
    );
  }

  /** Records what the reads of a batch have left, before their consumers leave and wake the next ones. */
  onGroupReads(reads: readonly GroupRead[]): void {
    for (const { key, group, ...read } of reads) {
      const line = this.#lines.get(`${digestOf(group)} ${key}`);
      if (line === undefined) continue;
      if (read.lastDeliveredId !== (line.read ?? read).lastDeliveredId) line.isOvertaken = !read.hasDelivered;
      line.read = read;
    }
  }

  isAwaited(key: string): boolean {
    return this.#lines.size > 0 && POPPED.some((type) => this.#waitingAt(key, type).length > 0);
  }

  /**
   * Lets the clients that wait for these keys pop, in order, until one finds nothing. `steps` have filled the keys.
   * Returns undefined if nobody waits.
   */
  serve(keys: Iterable<string>, steps: readonly unknown[]): Promise<unknown> | undefined {
    const awaited = [...keys].filter((key) => this.isAwaited(key));
    if (awaited.length === 0) return undefined;
    // A BLMOVE among the steps is about to wait for others, who must not wait for it in turn.
    for (const step of steps) this.attempts.get(step as object)?.passOver();
    const serveAll = async (line: readonly Place[]): Promise<void> => {
      for (const wave of wavesOf(line))
        if ((await Promise.all(wave.map((place) => place.serve()))).includes(false)) return;
    };
    // The clients that wait for the other type find nothing, so each type has its own turn.
    return Promise.all(awaited.flatMap((key) => POPPED.map((type) => serveAll(this.#waitingAt(key, type)))));
  }

  #waitingAt(key: string, type: Wait['type']): Place[] {
    return [...(this.#lines.get(`${type} ${key}`)?.places ?? [])].filter(({ isWaiting }) => isWaiting);
  }

  /**
   * Cancels the clients that are cut off, and closes the unused watches. A watch outlasts its last client until the
   * next tick, because most clients block again at once.
   */
  tick(nowMs: number): void {
    for (const { places, staleSinceMs = nowMs } of this.#lines.values())
      if (nowMs - staleSinceMs > this.#cutOffMs) for (const place of places) place.cancel();
    this.#closeUnused();
  }

  /** Fails the commands of the largest holder, as long as the newcomer is below its share. */
  #makeRoom(names: readonly string[], account: ClientAccount): void {
    for (;;) {
      this.#closeUnused();
      const added = names.filter((name) => !this.#lines.has(name)).length;
      if (this.#lines.size + added <= LINES_MAX) return;
      const held = new Map<Place, number>();
      for (const { places } of this.#lines.values())
        for (const place of places) held.set(place, (held.get(place) ?? 0) + 1 / places.size);
      const largestFirst = [...held].sort((a, b) => b[1] - a[1]);
      const holdings = Holdings.of(largestFirst, ([place, lines]) => [place.account.holder, lines]);
      const [[victim] = []] = holdings.yielding(account.holder, added);
      (victim?.account ?? account).onRefused('watches');
      if (victim === undefined) throw new ReplyError(FULL);
      victim.fail(new ReplyError(FULL));
      victim.leave();
    }
  }

  #closeUnused(): void {
    for (const [name, { places, watch }] of this.#lines) {
      if (places.size > 0) continue;
      this.#lines.delete(name);
      void watch?.close();
    }
  }

  #follow(line: Line): void {
    const watch = this.#cluster.client.watch({ key: toBytes(line.key) });
    line.watch = watch;
    const read = async (): Promise<never> => {
      line.staleSinceMs = performance.now();
      await watch.ready;
      line.staleSinceMs = undefined;
      wake(line);
      for await (const events of watch.batches()) {
        for (const event of events)
          if (event.type === 'stale') line.staleSinceMs = performance.now() - event.ageMs;
          else if (event.type === 'resumed') line.staleSinceMs = undefined;
        if (events.some(({ type }) => isWokenBy(line, type))) wake(line);
      }
      throw new KvorumError('closed', 'the node is shutting down');
    };
    read().catch((cause: Error) => {
      line.watch = line.staleSinceMs = undefined;
      for (const place of line.places) place.fail(cause);
    });
  }
}

/**
 * Divides a line into waves, whose pops share commits. A wave is no longer than those before it together, which bounds
 * the attempts that find nothing. Its clients have one token, because only then do their requests keep their order.
 */
function* wavesOf(places: readonly Place[]): Iterable<Place[]> {
  const tokenAt = (at: number) => places[at]?.account.holder[0];
  for (let start = 0, end = 1; start < places.length; start = end++) {
    while (end < 2 * start && tokenAt(end) === tokenAt(start)) end += 1;
    yield places.slice(start, end);
  }
}

function isWokenBy({ kind }: Line, event: WatchEvent['type']): boolean {
  return event === 'put' || event === 'synced' || (kind === 'consume' && (event === 'delete' || event === 'expired'));
}

/** A group's name may be long, and the line of each key would repeat it. */
function digestOf(group: string): string {
  return createHash('sha256').update(group, 'latin1').digest('base64');
}

/** Wakes at least the first client. More consumers than a batch holds would share no commit. */
function wake({ places, kind, read }: Line): void {
  let left = kind === 'read' ? Infinity : Math.min(read?.backlog ?? 0, BATCH_KEYS_MAX);
  for (const place of places) {
    place.wake();
    left -= 1;
    if (left <= 0) return;
  }
}

/** One client's place in the lines of its keys. */
export class Place {
  /** Whether its client has gone, or the node is cut off from one of its keys. */
  isCancelled = false;
  readonly account: ClientAccount;
  readonly #lines: readonly Line[];
  readonly #follow: (line: Line) => void;
  readonly #onLeft: () => void;
  /** The length of each line on arrival. */
  readonly #ahead: readonly number[];
  /** The pushes that wait for its next attempt. */
  readonly #pushes: ((hasPopped: boolean) => void)[] = [];
  #hasWaited = false;
  #isPassedOver = false;
  #isDue = false;
  #wasWoken = false;
  #failure: Error | undefined;
  #resume: (() => void) | undefined;

  constructor(account: ClientAccount, lines: readonly Line[], follow: (line: Line) => void, onLeft: () => void) {
    this.account = account;
    this.#lines = lines;
    this.#follow = follow;
    this.#onLeft = onLeft;
    this.#ahead = lines.map(({ places }) => places.size);
    for (const { places } of lines) places.add(this);
  }

  get isWaiting(): boolean {
    return this.#hasWaited && !this.#isPassedOver;
  }

  /** Resolves after a new attempt, with false if that has found nothing. */
  serve(): Promise<boolean> {
    if (!this.isWaiting) return Promise.resolve(true);
    this.wake();
    return new Promise((resolve) => this.#pushes.push(resolve));
  }

  /** Releases the pushes that wait for this client. None waits for it until it blocks again. */
  passOver(): void {
    this.#isPassedOver = true;
    for (const resume of this.#pushes.splice(0)) resume(true);
  }

  /** Whether its first attempt could take the element of a client that waits. */
  get isBehind(): boolean {
    for (const { places, kind } of this.#lines)
      for (const place of kind === 'read' ? [] : places) if (place.#hasWaited) return true;
    return false;
  }

  get isOvertaken(): boolean {
    return this.#lines.some(({ isOvertaken }) => isOvertaken === true);
  }

  /** Returns the number of clients that wait at each of its keys. */
  countWaiting(): Map<string, number> {
    return new Map(this.#lines.map(({ key, places }) => [key, [...places].filter((place) => place.#hasWaited).length]));
  }

  /**
   * Returns whether the clients ahead need all elements, and then wakes them. `lengths` are in the order of the keys.
   */
  yields(lengths: readonly number[]): boolean {
    if (lengths.some((length, at) => length > (this.#ahead[at] as number))) return false;
    for (const [at, line] of this.#lines.entries()) if (lengths[at] !== 0) wake(line);
    return true;
  }

  /** Resolves with true when another attempt is due, and with false at the deadline or after `cancel`. */
  async wait(deadlineMs: number): Promise<boolean> {
    [this.#hasWaited, this.#isPassedOver] = [true, false];
    for (;;) {
      const leftMs = deadlineMs - performance.now();
      if (this.isCancelled || leftMs <= 0) return false;
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#isDue) break;
      for (const resume of this.#pushes.splice(0)) resume(false);
      for (const line of this.#lines) if (line.watch === undefined) this.#follow(line);
      let timer: NodeJS.Timeout | undefined;
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
        timer = setTimeout(resolve, Math.min(Math.ceil(leftMs), TIMER_MS_MAX));
      });
      clearTimeout(timer);
    }
    this.#isDue = false;
    return true;
  }

  wake(): void {
    this.#isDue = this.#wasWoken = true;
    this.#resume?.();
  }

  fail(cause: Error): void {
    this.#failure = cause;
    this.#resume?.();
  }

  cancel(): void {
    this.isCancelled = true;
    this.#resume?.();
  }

  leave(): void {
    this.passOver();
    for (const line of this.#lines) {
      line.places.delete(this);
      if (this.#wasWoken && line.kind !== 'read') wake(line);
    }
    this.#onLeft();
  }
}
