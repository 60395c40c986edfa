/**
 * Checks that each read satisfies the consistency level that it asked for, in a history that mixes levels. The versions
 * of a group's keys are positions in the total order of its commands. So a read is checked against the write that
 * follows the one it saw, and the whole check takes O(n log n).
 */
import { addTo } from './add-to.ts';
import { Complaints } from './complaints.ts';
import { firstPlace } from './first-place.ts';
import { checkCausal, checkSequential, placed, versionsOfWrites } from './levels-across-groups.ts';
import type { LevelRead, LevelWrite } from './level-calls.ts';

export interface LevelFigures {
  readonly complaints: readonly string[];
  /**
   * For each level, the number of reads that missed an acknowledged write. Without such reads, a weak level was not
   * tested.
   */
  readonly stale: Readonly<Record<LevelRead['level'], number>>;
  /** The number of eventual reads that missed a write which their client had already seen. */
  readonly wentBack: number;
}

/** The levels that are at least as strong as `session`. */
const keepsSession: ReadonlySet<LevelRead['level']> = new Set(['session', 'causal', 'sequential']);

/** Each client's calls are in the order in which it made them, one at a time. */
export function checkLevels(calls: readonly (LevelRead | LevelWrite)[]): LevelFigures {
  const complaints = new Complaints();
  const stale = { linearizable: 0, bounded: 0, sequential: 0, causal: 0, session: 0, eventual: 0 };
  let wentBack = 0;
  const versionOf = versionsOfWrites(calls);
  const orders = writeOrders(calls, versionOf);
  const readBefore = linearizableReads(calls, orders);
  /** By client and group, the latest revision that was seen. */
  const seen = new Map<number, Map<number, number>>();
  for (const call of calls) {
    const ofClient = seen.get(call.client) ?? new Map<number, number>();
    seen.set(call.client, ofClient);
    const floor = ofClient.get(call.group) ?? 0;
    if (call.kind === 'read') {
      const order = orders.get(call.key) ?? new WriteOrder([]);
      const complain = (what: string): void =>
        complaints.add(() => {
          const saw = `saw ${call.value === undefined ? 'no value' : `${call.value}, version ${call.version}`}`;
          return `a ${call.level} read of ${call.key} by client ${call.client} at ${call.invokedMs} ms ${saw}, ${what}`;
        });
      if (!order.hasWritten(call)) complain('which nobody had written');
      const version = order.versionSeen(call);
      const missed = order.returnedAfter(version, call.invokedMs);
      if (missed !== undefined) stale[call.level] += 1;
      const askedMs = call.level === 'linearizable' ? 0 : call.level === 'bounded' ? call.ageMsMax : Infinity;
      const ageMsMax = Math.min(askedMs, call.toldAgeMs ?? Infinity);
      const late = order.returnedAfter(version, call.invokedMs - ageMsMax);
      if (late !== undefined) complain(`though version ${late.version} was acknowledged at ${late.returnedMs} ms`);
      const known = call.level === 'linearizable' ? readBefore.get(call.key)?.latest(call.invokedMs) : undefined;
      if (known !== undefined && known > version) complain(`though version ${known} had been read by then`);
      const latest = order.latestUpTo(call.revision);
      if (latest !== undefined && (call.value === undefined ? !latest.isDelete : call.version < latest.version))
        complain(`in a state of revision ${call.revision}, which has ${latest.version}`);
      const next = order.after(version);
      if (next !== undefined && next <= floor) {
        if (keepsSession.has(call.level)) complain(`and not version ${next}, though it had seen revision ${floor}`);
        if (call.level === 'eventual') wentBack += 1;
      }
    }
    const shown = call.kind === 'write' ? call.version : orders.get(call.key)?.versionShown(call);
    if (shown !== undefined) ofClient.set(call.group, Math.max(floor, shown));
  }
  const levels = new Set(calls.map((call) => (call.kind === 'read' ? call.level : undefined)));
  const isCausal = levels.has('causal') || levels.has('sequential');
  const entries = isCausal ? placed(calls, versionOf) : [];
  const causal = isCausal ? checkCausal(entries) : [];
  const sequential = levels.has('sequential') ? checkSequential(entries) : [];
  return { complaints: [...complaints.list(), ...causal, ...sequential], stale, wentBack };
}

function writeOrders(
  calls: readonly (LevelRead | LevelWrite)[],
  versionOf: ReturnType<typeof versionsOfWrites>,
): Map<string, WriteOrder> {
  const byKey = new Map<string, LevelWrite[]>();
  for (const call of calls) {
    if (call.kind === 'read') continue;
    const write = call.version === undefined ? { ...call, version: versionOf(call) } : call;
    addTo(byKey, call.key, write);
  }
  return new Map([...byKey].map(([key, writes]) => [key, new WriteOrder(writes)]));
}

/**
 * Collects each key's linearizable reads. Once such a read has returned a version, no later one may return an older
 * version.
 */
function linearizableReads(
  calls: readonly (LevelRead | LevelWrite)[],
  orders: ReadonlyMap<string, WriteOrder>,
): Map<string, ReadsInTime> {
  const byKey = new Map<string, Acknowledged[]>();
  for (const call of calls) {
    if (call.kind === 'write' || call.level !== 'linearizable') continue;
    const version = orders.get(call.key)?.versionShown(call);
    if (version === undefined) continue;
    const read = { version, returnedMs: call.returnedMs };
    addTo(byKey, call.key, read);
  }
  return new Map([...byKey].map(([key, reads]) => [key, new ReadsInTime(reads)]));
}

interface Acknowledged {
  readonly version: number;
  readonly returnedMs: number;
}

class ReadsInTime {
  readonly #reads: readonly Acknowledged[];
  /** For each read, the highest version that it or an earlier read returned. */
  readonly #latest: readonly number[];

  constructor(reads: Acknowledged[]) {
    this.#reads = reads.sort((a, b) => a.returnedMs - b.returnedMs);
    let latest = 0;
    this.#latest = reads.map(({ version }) => (latest = Math.max(latest, version)));
  }

  /** The highest version that a read had returned before `beforeMs`. Undefined if no read had returned. */
  latest(beforeMs: number): number | undefined {
    const place = firstPlace(this.#reads.length, (at) => (this.#reads[at]?.returnedMs ?? 0) >= beforeMs);
    return this.#latest[place - 1];
  }
}

/** The writes of a key. */
class WriteOrder {
  readonly #byValue: ReadonlyMap<string | undefined, LevelWrite>;
  /**
   * Three parallel arrays over the writes with known versions, in the order of versions. `#firstFrom` holds the write
   * that was acknowledged first among those from that index on.
   */
  readonly #versions: readonly number[];
  readonly #isDelete: readonly boolean[];
  readonly #firstFrom: readonly Acknowledged[];
  /**
   * The deletes in the order of their invocation, each with the highest version of a delete so far. That version is
   * Infinity from the first delete of unknown outcome on.
   */
  readonly #deletes: readonly { readonly invokedMs: number; readonly latest: number }[];

  constructor(writes: readonly LevelWrite[]) {
    this.#byValue = new Map(writes.map((write) => [write.value, write]));
    const known = writes.flatMap(({ version, returnedMs, value }) =>
      version === undefined ? [] : [{ version, returnedMs, isDelete: value === undefined }],
    );
    known.sort((a, b) => a.version - b.version);
    this.#isDelete = known.map(({ isDelete }) => isDelete);
    this.#versions = known.map(({ version }) => version);
    const firstFrom: Acknowledged[] = [...known];
    for (let place = known.length - 2; place >= 0; place -= 1) {
      const [here, next] = [firstFrom[place], firstFrom[place + 1]] as [Acknowledged, Acknowledged];
      if (next.returnedMs < here.returnedMs) firstFrom[place] = next;
    }
    this.#firstFrom = firstFrom;
    let latest = 0;
    this.#deletes = writes
      .filter(({ value }) => value === undefined)
      .sort((a, b) => a.invokedMs - b.invokedMs)
      .map(({ invokedMs, version = Infinity }) => ({ invokedMs, latest: (latest = Math.max(latest, version)) }));
  }

  /** Whether the read's value and version come from a write that began before the read returned. */
  hasWritten({ value, version, returnedMs }: LevelRead): boolean {
    if (value === undefined) return true;
    const write = this.#byValue.get(value);
    return write !== undefined && write.invokedMs <= returnedMs && (write.version ?? version) === version;
  }

  /** The next version; undefined if none is known. */
  after(version: number): number | undefined {
    return this.#versions[this.#placeAfter(version)];
  }

  /**
   * A lower bound on the version that the read saw. For an absent key, that is the version of the last delete, or
   * undefined if a delete's outcome is unknown.
   */
  versionShown({ value, version, revision }: LevelRead): number | undefined {
    if (value !== undefined) return version;
    return this.#hasUnknownDelete ? undefined : (this.latestUpTo(revision)?.version ?? 0);
  }

  /** An upper bound on the version that the read saw. */
  versionSeen(read: LevelRead): number {
    return this.versionShown(read) ?? this.#latestDelete(read.returnedMs);
  }

  /** The last write up to the revision. Undefined if none is known, or if a delete's outcome is unknown. */
  latestUpTo(revision: number): { readonly version: number; readonly isDelete: boolean } | undefined {
    const place = this.#placeAfter(revision) - 1;
    const version = this.#versions[place];
    if (version === undefined || this.#hasUnknownDelete) return undefined;
    return { version, isDelete: this.#isDelete[place] === true };
  }

  get #hasUnknownDelete(): boolean {
    return this.#deletes.at(-1)?.latest === Infinity;
  }

  /** A write newer than `version` that was acknowledged before `beforeMs`, if there is one. */
  returnedAfter(version: number, beforeMs: number): Acknowledged | undefined {
    const first = this.#firstFrom[this.#placeAfter(version)];
    return first !== undefined && first.returnedMs < beforeMs ? first : undefined;
  }

  /** The highest possible version of a delete that was invoked by `beforeMs`. */
  #latestDelete(beforeMs: number): number {
    const place = firstPlace(this.#deletes.length, (at) => (this.#deletes[at]?.invokedMs ?? 0) > beforeMs);
    return this.#deletes[place - 1]?.latest ?? 0;
  }

  #placeAfter(version: number): number {
    return firstPlace(this.#versions.length, (at) => (this.#versions[at] ?? 0) > version);
  }
}
