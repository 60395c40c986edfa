/**
 * Checks causal and sequential reads. Both levels constrain all keys together, so keys cannot be checked one by one.
 * Versions give the order of each key's writes, which makes the checks cheap. Without that order the problem is
 * NP-complete (Gibbons and Korach, "Testing Shared Memories", SIAM Journal on Computing 26(4), 1997).
 */
import { addTo } from './add-to.ts';
import { Complaints } from './complaints.ts';
import { firstPlace } from './first-place.ts';
import { Precedence } from './precedence.ts';
import type { LevelRead, LevelWrite } from './level-calls.ts';

/** A call, and the version of its key that it wrote or saw: 0 for the state before any write. */
export interface Placed {
  readonly call: LevelRead | LevelWrite;
  readonly version: number;
}

/**
 * Pairs each call with its version. Omits writes of unknown outcome that no read saw, because they may never have
 * happened.
 */
export function placed(calls: readonly (LevelRead | LevelWrite)[], versionOf = versionsOfWrites(calls)): Placed[] {
  const versions = new Map<string, number[]>();
  for (const call of calls) {
    if (call.kind === 'read') continue;
    const version = versionOf(call) ?? 0;
    addTo(versions, call.key, version);
  }
  for (const ofKey of versions.values()) ofKey.sort((a, b) => a - b);
  const entries: Placed[] = [];
  for (const call of calls) {
    if (call.kind === 'write') {
      const version = versionOf(call);
      if (version !== undefined) entries.push({ call, version });
    } else if (call.value !== undefined) entries.push({ call, version: call.version });
    else {
      // A read of an absent key gets the version of the key's last write up to the answering member's revision.
      const ofKey = versions.get(call.key) ?? [];
      const next = firstPlace(ofKey.length, (place) => (ofKey[place] ?? 0) > call.revision);
      entries.push({ call, version: ofKey[next - 1] ?? 0 });
    }
  }
  return entries;
}

/**
 * Returns a function that gives a write's version. If the write's outcome is unknown, a read of its value supplies the
 * version.
 */
export function versionsOfWrites(
  calls: readonly (LevelRead | LevelWrite)[],
): (write: LevelWrite) => number | undefined {
  const nameOf = ({ key, value }: LevelRead | LevelWrite): string => `${key} ${value}`;
  const seen = new Map<string, number | undefined>();
  for (const call of calls)
    if (call.kind === 'write' && call.version === undefined && call.value !== undefined)
      seen.set(nameOf(call), undefined);
  if (seen.size > 0)
    for (const call of calls) if (call.kind === 'read' && seen.has(nameOf(call))) seen.set(nameOf(call), call.version);
  return (write) => write.version ?? (write.value === undefined ? undefined : seen.get(nameOf(write)));
}

function nameOf({ call, version }: Placed): string {
  const what = call.kind === 'write' ? 'the write' : `the ${call.level} read`;
  return `${what} of ${call.key} by client ${call.client} at ${call.invokedMs} ms, version ${version}`;
}

/**
 * A causal past: the writes that a client has seen, and the writes that causally precede those. It consists of a prefix
 * of each client's acknowledged writes, and of some writes of unknown outcome.
 */
interface Past {
  /** A vector clock: for each client's index, the sequence number of its last write in this past. */
  readonly numbers: Int32Array;
  /** For each key, the latest version among the writes of unknown outcome. */
  unanswered: ReadonlyMap<string, number>;
}

interface PastOfWrite extends Past {
  readonly client: number;
  /** The write's sequence number among its client's acknowledged writes. 0 if it was not acknowledged. */
  readonly number: number;
}

/** What was written to one key. */
interface KeyWrites {
  readonly byVersion: Map<number, PastOfWrite>;
  /** For each client, the sequence numbers of its writes, and the highest version up to each write. */
  readonly ofClients: Map<number, { readonly numbers: number[]; readonly latest: number[] }>;
}

/**
 * Checks that no causal read misses a write that causally precedes something its client has seen, in any group. Each
 * write carries its client's causal past as a vector clock, which its readers merge into their own (Mattern, "Virtual
 * Time and Global States", 1989). Each client must make one call at a time.
 */
export function checkCausal(entries: readonly Placed[]): readonly string[] {
  const isJudged = (call: LevelRead | LevelWrite): boolean =>
    call.kind === 'read' && (call.level === 'causal' || call.level === 'sequential');
  const complaints = new Complaints();
  const places = new Map<number, number>();
  for (const { call } of entries) if (!places.has(call.client)) places.set(call.client, places.size);
  const pasts = Array.from(places, (): Past => ({ numbers: new Int32Array(places.size), unanswered: nothing }));
  const written = new Int32Array(places.size);
  const keys = new Map<string, KeyWrites>();

  const start = ({ call, version }: Placed, client: number): void => {
    const { byVersion, ofClients } = keys.get(call.key) ?? noWrites();
    keys.set(call.key, { byVersion, ofClients });
    const { numbers, unanswered } = pasts[client] as Past;
    const number = call.returnedMs === Infinity ? 0 : (written[client] as number) + 1;
    byVersion.set(version, { client, number, numbers: numbers.slice(), unanswered });
    if (number === 0) return;
    written[client] = number;
    const own = ofClients.get(client) ?? { numbers: [], latest: [] };
    ofClients.set(client, own);
    own.numbers.push(number);
    own.latest.push(Math.max(version, own.latest.at(-1) ?? 0));
  };
  const end = (entry: Placed, client: number): void => {
    const { call, version } = entry;
    const key = keys.get(call.key);
    const past = pasts[client] as Past;
    const source = key?.byVersion.get(version);
    if (source !== undefined) learn(past, source, call.key, version);
    if (key === undefined || !isJudged(call)) return;
    const latest = latestIn(past, call.key, key);
    if (latest > version)
      complaints.add(() => `${nameOf(entry)}: version ${latest} came before something that the client had seen`);
  };
  for (const event of eventsInOrder(entries)) {
    const entry = entries[event >>> 1] as Placed;
    (isStart(event) ? start : end)(entry, places.get(entry.call.client) as number);
  }
  return complaints.list();
}

const nothing: ReadonlyMap<string, number> = new Map();

const noWrites = (): KeyWrites => ({ byVersion: new Map(), ofClients: new Map() });

const isStart = (event: number): boolean => event % 2 === 1;

/**
 * The starts of writes and the ends of calls, in time order. For the call at index `i`, the end is encoded as `2i`, and
 * the start as `2i + 1`.
 */
function eventsInOrder(entries: readonly Placed[]): Uint32Array {
  const events: number[] = [];
  for (const [place, { call }] of entries.entries()) {
    if (call.kind === 'write') events.push(2 * place + 1);
    if (call.returnedMs !== Infinity) events.push(2 * place);
  }
  const times = Float64Array.from(events, (event) => {
    const { invokedMs, returnedMs } = (entries[event >>> 1] as Placed).call;
    return isStart(event) ? invokedMs : returnedMs;
  });
  // At equal times ends come first, because a client may start its next call as soon as it has a reply.
  const order = Uint32Array.from(events, (_, at) => at).sort(
    (a, b) => (times[a] as number) - (times[b] as number) || ((events[a] as number) % 2) - ((events[b] as number) % 2),
  );
  return order.map((at) => events[at] as number);
}

/** Adds a write that a client has seen, and that write's own causal past, to the client's past. */
function learn(past: Past, write: PastOfWrite, key: string, version: number): void {
  const { numbers } = past;
  // The past already has this write, and therefore all writes that precede it.
  if (write.number > 0 && (numbers[write.client] as number) >= write.number) return;
  for (const [client, number] of write.numbers.entries())
    if (number > (numbers[client] as number)) numbers[client] = number;
  past.unanswered = joined(past.unanswered, write.unanswered);
  if (write.number > 0) numbers[write.client] = write.number;
  else past.unanswered = joined(past.unanswered, new Map([[key, version]]));
}

function latestIn({ numbers, unanswered }: Past, key: string, { ofClients }: KeyWrites): number {
  let latest = unanswered.get(key) ?? 0;
  for (const [client, own] of ofClients) {
    const seen = numbers[client] as number;
    const next = firstPlace(own.numbers.length, (place) => (own.numbers[place] as number) > seen);
    latest = Math.max(latest, own.latest[next - 1] ?? 0);
  }
  return latest;
}

/** Merges two maps, and keeps the higher version of each key. */
function joined(a: ReadonlyMap<string, number>, b: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
  if (a === b) return a;
  let both: Map<string, number> | undefined;
  for (const [key, version] of b) {
    if (version <= (a.get(key) ?? 0)) continue;
    both ??= new Map(a);
    both.set(key, version);
  }
  // Usually `b` adds nothing, and no copy is made.
  return both ?? a;
}

/**
 * Checks that all writes and sequential reads have one total order. The order must respect each client's order of calls
 * and each key's order of versions, and must put each read between the write that it saw and the key's next write. Such
 * an order exists if the graph of these constraints has no cycle (Adya's serialization graph, for single operations).
 */
export function checkSequential(entries: readonly Placed[]): readonly string[] {
  const judged = entries.filter(({ call }) => call.kind === 'write' || call.level === 'sequential');
  const precedence = new Precedence<Placed>();
  const lastOf = new Map<number, Placed>();
  const writes = new Map<string, Placed[]>();
  for (const entry of judged) {
    const { call } = entry;
    precedence.add(lastOf.get(call.client), entry);
    // A write of unknown outcome may take effect at any later time, so it need not precede the client's next call.
    if (call.returnedMs !== Infinity) lastOf.set(call.client, entry);
    if (call.kind === 'read') continue;
    addTo(writes, call.key, entry);
  }
  for (const ofKey of writes.values()) {
    ofKey.sort((a, b) => a.version - b.version);
    for (const [place, write] of ofKey.entries()) precedence.add(write, ofKey[place + 1]);
  }
  for (const entry of judged) {
    if (entry.call.kind === 'write') continue;
    const ofKey = writes.get(entry.call.key) ?? [];
    const next = firstPlace(ofKey.length, (place) => (ofKey[place]?.version ?? 0) > entry.version);
    precedence.add(ofKey[next - 1], entry);
    precedence.add(entry, ofKey[next]);
  }
  const cycle = precedence.cycle();
  if (cycle === undefined) return [];
  return [`no order of all writes and sequential reads fits: ${cycle.map(nameOf).join('; before ')}`];
}
