/**
 * The four session guarantees of Terry et al. ("Session Guarantees for Weakly Consistent Replicated Data", 1994),
 * checked for each client and key. Versions number a key's writes in the order in which they take effect, so each
 * guarantee is a comparison of versions:
 *
 * - Read your writes: a read sees no earlier version than the client has written.
 * - Monotonic reads: a read sees no earlier version than the client has read.
 * - Monotonic writes: a write gets a later version than the client's earlier writes.
 * - Writes follow reads: a write gets a later version than the client's earlier reads.
 *
 * Linearizability implies all four. But this check takes one pass, also applies to weaker consistency levels, and names
 * the two operations that conflict.
 *
 * Calls that failed or whose outcome is unknown have no version, and are ignored. A read of an absent key has no
 * version either. It gets that of the latest delete that may precede it, which is the most that it can have seen.
 *
 * Invariant: a client's calls are recorded in the order in which it made them. Overlapping calls of one client are a
 * violation, because its session then has no order.
 */

import type { Call, DeleteCall } from '@kvorum/linearizability';
import { describeCall } from '@kvorum/linearizability';
import { addTo } from './add-to.ts';
import { Complaints } from './complaints.ts';
import { firstPlace } from './first-place.ts';

type Guarantee = 'read your writes' | 'monotonic reads' | 'monotonic writes' | 'writes follow reads';

/** An operation, and the version that it read or wrote. */
interface Mark {
  readonly call: Call;
  readonly version: number;
}

/** One client on one key: the latest versions it has written and read. */
interface Session {
  written: Mark | undefined;
  read: Mark | undefined;
}

/** The versions that a call with a known result read and wrote. If it has both, the read came first. */
interface Effects {
  readonly read: number | undefined;
  readonly sawAbsent: boolean;
  readonly written: number | undefined;
}

export function sessionComplaints(calls: readonly Call[]): string[] {
  const complaints = new Complaints();
  const deletes = deletesOf(calls);
  const sessions = new Map<number, Map<string, Session>>();
  const latest = new Map<number, Call>();
  for (const call of calls) {
    if (typeof call.result !== 'object') continue;
    const previous = latest.get(call.client);
    if (previous !== undefined && isOutOfOrder(previous, call)) {
      complaints.add(
        () => `client ${call.client} ran two operations at a time: ${describeCall(previous)}, ${describeCall(call)}`,
      );
    }
    latest.set(call.client, call);
    checkCall(call, sessionOf(sessions, call), deletes.get(call.key), complaints);
  }
  return complaints.list();
}

function checkCall(call: Call, session: Session, deletes: Deletes | undefined, complaints: Complaints): void {
  const { read, sawAbsent, written } = effectsOf(call);
  const expect = (guarantee: Guarantee, version: number, earlier: Mark | undefined, isNew: boolean): void => {
    if (earlier === undefined || version > earlier.version || (version === earlier.version && !isNew)) return;
    complaints.add(
      () =>
        `${guarantee}: client ${call.client} on key ${JSON.stringify(call.key)} ` +
        `${versionText(version, call, isNew)} (${describeCall(call)}) ` +
        `after version ${earlier.version} (${describeCall(earlier.call)})`,
    );
  };
  const seen = sawAbsent ? (deletes?.latestBefore(call.returnedAt) ?? 0) : read;
  if (seen !== undefined) {
    expect('read your writes', seen, session.written, false);
    expect('monotonic reads', seen, session.read, false);
  }
  if (read !== undefined && read > (session.read?.version ?? 0)) session.read = { call, version: read };
  if (written === undefined) return;
  expect('monotonic writes', written, session.written, true);
  expect('writes follow reads', written, session.read, true);
  if (written > (session.written?.version ?? 0)) session.written = { call, version: written };
}

function versionText(version: number, call: Call, isNew: boolean): string {
  if (isNew) return `wrote version ${version}`;
  if (typeof call.result === 'object' && 'value' in call.result && call.result.value === undefined) {
    return version === 0 ? 'saw no value with no delete before it' : `saw no value, as of version ${version} at most`;
  }
  return `saw version ${version}`;
}

const NOTHING: Effects = { read: undefined, sawAbsent: false, written: undefined };

function effectsOf(call: Call): Effects {
  const { result } = call;
  if (typeof result === 'string') return NOTHING;
  if ('existed' in result) {
    // A delete that found no key is a read of the absent key, at the version in its result.
    return result.existed ? { ...NOTHING, written: result.version } : { ...NOTHING, read: result.version };
  }
  if ('value' in result) return { ...NOTHING, read: result.version, sawAbsent: result.value === undefined };
  if (call.kind === 'cas') return { ...NOTHING, sawAbsent: call.expected === undefined, written: result.version };
  if (call.kind !== 'casVersion') return { ...NOTHING, written: result.version };
  const sawAbsent = call.expectedVersion === 0;
  return { read: sawAbsent ? undefined : call.expectedVersion, sawAbsent, written: result.version };
}

function sessionOf(sessions: Map<number, Map<string, Session>>, { client, key }: Call): Session {
  let keys = sessions.get(client);
  if (keys === undefined) sessions.set(client, (keys = new Map<string, Session>()));
  let session = keys.get(key);
  if (session === undefined) keys.set(key, (session = { written: undefined, read: undefined }));
  return session;
}

function isOutOfOrder(previous: Call, call: Call): boolean {
  if (call.invokedAt !== previous.returnedAt || call.order === undefined || previous.order === undefined) {
    return call.invokedAt < previous.returnedAt;
  }
  return call.order[0] < previous.order[1];
}

/** The deletes of a key, by invocation. */
class Deletes {
  readonly #invokedAt: number[] = [];
  /** For each delete, the highest version of a delete so far. Infinity from the first delete of unknown outcome on. */
  readonly #latest: number[] = [];

  constructor(deletes: readonly DeleteCall[]) {
    let latest = 0;
    for (const { invokedAt, result } of [...deletes].sort((a, b) => a.invokedAt - b.invokedAt)) {
      latest = Math.max(latest, typeof result === 'object' ? result.version : Infinity);
      this.#invokedAt.push(invokedAt);
      this.#latest.push(latest);
    }
  }

  /** The highest possible version of a delete that took effect before this time. 0 if there was none. */
  latestBefore(time: number): number {
    const later = firstPlace(this.#invokedAt.length, (place) => this.#invokedAt[place]! > time);
    return this.#latest[later - 1] ?? 0;
  }
}

function deletesOf(calls: readonly Call[]): Map<string, Deletes> {
  const byKey = new Map<string, DeleteCall[]>();
  for (const call of calls) {
    if (call.kind !== 'delete' || call.result === 'failed') continue;
    addTo(byKey, call.key, call);
  }
  return new Map([...byKey].map(([key, deletes]) => [key, new Deletes(deletes)]));
}
