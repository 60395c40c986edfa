/**
 * Sequential consistency (Lamport, "How to Make a Multiprocessor Computer That Correctly Executes Multiprocess
 * Programs", 1979): all operations have one total order that explains every result and respects each process's own
 * order. All keys are checked together, because a history can be sequential for each key but not as a whole.
 *
 * Finding such an order is NP-complete, but versions reduce it to a graph. An operation precedes the next one of its
 * process. A write precedes its reads and the key's next write, and a read also precedes that next write. The order
 * exists if the graph has no cycle (Adya, "Weak Consistency", 1999; Kingsbury and Alvaro, "Elle", VLDB 2020).
 *
 * Failed calls are ignored, and so are writes of unknown outcome that no read saw. If a key was ever deleted, reads
 * that found it absent are not ordered against its writes, because they have no version.
 */
import type { Call } from '@kvorum/linearizability';
import { describeCall } from '@kvorum/linearizability';
import { firstPlace } from './first-place.ts';
import { Precedence } from './precedence.ts';

/** `calls` must be in the order in which each process made them. `processOf` names the process that made a call. */
export function sequentialComplaints(calls: readonly Call[], processOf: (call: Call) => string): string[] {
  const writes = writesByKey(calls);
  const complaints: string[] = [];
  const precedence = new Precedence<Call>();
  for (const { byVersion, versions } of writes.values()) {
    for (const [place, version] of versions.entries()) {
      precedence.add(byVersion.get(versions[place - 1] ?? 0), byVersion.get(version));
    }
  }
  const latest = new Map<string, Call>();
  for (const call of calls) {
    if (typeof call.result !== 'object') continue;
    const process = processOf(call);
    precedence.add(latest.get(process), call);
    latest.set(process, call);
    const seen = versionSeen(call);
    const key = writes.get(call.key);
    if (seen === undefined || (seen === 0 && key?.isDeleted === true)) continue;
    const source = key?.byVersion.get(seen);
    const isWritten = seen === 0 || (source !== undefined && valueWritten(source) === valueSeen(call));
    if (!isWritten) complaints.push(`nobody wrote what was seen: ${describeCall(call)}`);
    precedence.add(source, call);
    const { versions = [], byVersion } = key ?? {};
    const next = firstPlace(versions.length, (place) => (versions[place] ?? 0) > seen);
    precedence.add(call, byVersion?.get(versions[next] ?? 0));
  }
  const cycle = precedence.cycle();
  if (cycle !== undefined) {
    const steps = cycle.map((call) => `${processOf(call)}: ${call.key} ${describeCall(call)}`);
    complaints.push(`not sequentially consistent, each of these comes before the next: ${steps.join('; ')}`);
  }
  return complaints;
}

interface KeyWrites {
  readonly byVersion: Map<number, Call>;
  /** In ascending order. */
  versions: readonly number[];
  isDeleted: boolean;
}

function writesByKey(calls: readonly Call[]): ReadonlyMap<string, KeyWrites> {
  const writes = new Map<string, KeyWrites>();
  const unknown = new Map<string, Call>();
  const keyOf = (key: string): KeyWrites => {
    const known = writes.get(key) ?? { byVersion: new Map<number, Call>(), versions: [], isDeleted: false };
    writes.set(key, known);
    return known;
  };
  for (const call of calls) {
    if (call.result === 'unknown' && call.kind === 'put') unknown.set(`${call.key}=${call.value}`, call);
    if (call.kind === 'delete' && call.result !== 'failed') keyOf(call.key).isDeleted = true;
    const version = versionWritten(call);
    if (version !== undefined) keyOf(call.key).byVersion.set(version, call);
  }
  // A read of a value proves that its write of unknown outcome took effect, and gives that write's version.
  for (const call of calls) {
    const { result } = call;
    if (typeof result !== 'object' || !('value' in result) || result.value === undefined) continue;
    const write = unknown.get(`${call.key}=${result.value}`);
    if (write !== undefined && result.version !== undefined) keyOf(call.key).byVersion.set(result.version, write);
  }
  for (const key of writes.values()) key.versions = [...key.byVersion.keys()].sort((a, b) => a - b);
  return writes;
}

function versionWritten({ result }: Call): number | undefined {
  if (typeof result !== 'object' || 'value' in result) return undefined;
  return 'existed' in result && !result.existed ? undefined : result.version;
}

/** The version that the call saw: 0 for an absent key, or undefined if its result does not say. */
function versionSeen({ result }: Call): number | undefined {
  if (typeof result !== 'object' || !('value' in result)) return undefined;
  return result.value === undefined ? 0 : result.version;
}

function valueSeen({ result }: Call): string | undefined {
  return typeof result === 'object' && 'value' in result ? result.value : undefined;
}

function valueWritten(call: Call): string | undefined {
  if (call.kind === 'put') return call.value;
  return 'next' in call ? call.next : undefined;
}
