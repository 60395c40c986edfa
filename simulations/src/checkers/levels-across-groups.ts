/**
 * Whether causal and sequential reads kept their level. Both speak of all keys together, so that no key can be judged
 * by itself; the versions of each key tell the order of its writes, which makes the questions cheap that are
 * NP-complete without them (Gibbons and Korach, "Testing Shared Memories", SIAM Journal on Computing 26(4), 1997).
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

/** Without writes that nobody has seen and whose client was told nothing: they may never have happened. */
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
      // An absent key is what the last delete left, up to where the member was that answered.
      const ofKey = versions.get(call.key) ?? [];
      const next = firstPlace(ofKey.length, (place) => (ofKey[place] ?? 0) > call.revision);
      entries.push({ call, version: ofKey[next - 1] ?? 0 });
    }
  }
  return entries;
}

/** Of a write whose client was told nothing, whoever read it tells the version. */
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
 * Writes that a client has seen, or that came before one of those: of each client all up to one, and some that were
 * never answered.
 */
interface Past {
  /** By place of the client, the number of its last one. */
  readonly numbers: Int32Array;
  /** By key, the latest version. */
  unanswered: ReadonlyMap<string, number>;
}

interface PastOfWrite extends Past {
  readonly client: number;
  /** Among those of its client that were answered; 0: it was not. */
  readonly number: number;
}

/** What was written to one key. */
interface KeyWrites {
  readonly byVersion: Map<number, PastOfWrite>;
  /** By client, the numbers of its writes, and the latest version up to each. */
  readonly ofClients: Map<number, { readonly numbers: number[]; readonly latest: number[] }>;
}

/**
 * No causal read misses what came before something that its client had seen, whoever wrote that and in whatever group:
 * each write takes along what its client has seen, as a vector clock (Mattern, "Virtual Time and Global States", 1989),
 * to all who read it. Each client has one call at a time.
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

/** In the order of time, twice the place of the call that ends, and one more for the start of a write. */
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
  // A client that goes on at once has its answer first.
  const order = Uint32Array.from(events, (_, at) => at).sort(
    (a, b) => (times[a] as number) - (times[b] as number) || ((events[a] as number) % 2) - ((events[b] as number) % 2),
  );
  return order.map((at) => events[at] as number);
}

/** Whoever sees a write has what its client had seen. */
function learn(past: Past, write: PastOfWrite, key: string, version: number): void {
  const { numbers } = past;
  // Then it has been learnt with all that came before.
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

/** The latest of both, by key. */
function joined(a: ReadonlyMap<string, number>, b: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
  if (a === b) return a;
  let both: Map<string, number> | undefined;
  for (const [key, version] of b) {
    if (version <= (a.get(key) ?? 0)) continue;
    both ??= new Map(a);
    both.set(key, version);
  }
  // Mostly nothing is new.
  return both ?? a;
}

/**
 * All writes and all sequential reads have one order, which is that of each client and of the versions of each key, and
 * each read stands between the write that it saw and the next one of its key: what must come before what has no cycle
 * (Adya's serialization graph, of single operations).
 */
export function checkSequential(entries: readonly Placed[]): readonly string[] {
  const judged = entries.filter(({ call }) => call.kind === 'write' || call.level === 'sequential');
  const precedence = new Precedence<Placed>();
  const lastOf = new Map<number, Placed>();
  const writes = new Map<string, Placed[]>();
  for (const entry of judged) {
    const { call } = entry;
    precedence.add(lastOf.get(call.client), entry);
    // What nobody has answered may happen at any later time.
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
