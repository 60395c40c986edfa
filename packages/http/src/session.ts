/**
 * The session of one request: it starts from `?after=` and ends in the reply's `Kvorum-Session` header. The token is
 * the client library's, so a session can move between the two.
 *
 * State: the latest revision that the caller has seen of each group. Invariant: the caller's client, which other
 * sessions share, has seen at least as much as the request depends on before the request runs.
 */
import type { Bytes, ReadLevel, ServedBy } from '@kvorum/client';
import { catchUpWith, formatToken, parseToken } from '@kvorum/client';
import { revisionSeenBy, transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Layout, Version } from '@kvorum/common';
import { encodeUtf8, groupOfKey, KvorumError } from '@kvorum/common';
import { lineageOf } from '@kvorum/common/internal';
import { parsed } from './parameters.ts';
import type { Call } from './route.ts';

type Seen = ReturnType<typeof parseToken>;
type SessionCall = Call<{ readonly after?: Seen }>;

export const after = parsed(
  'The `Kvorum-Session` header of an earlier reply, from any node. The request continues that session.',
  { type: 'string' },
  parseToken,
);

export const sessionHeader = { 'Kvorum-Session': 'The session token, for `after`.' };

/** Orders a write after everything that the session has seen. Undefined if there is nothing to wait for. */
export function beforeWrite(call: SessionCall): Promise<void> | undefined {
  const { after } = call.query;
  return after && follow(call, after, () => latestGroupOf(after));
}

/** Gives a read of `key`, or of all groups, the guarantees of its level. Undefined if there is nothing to wait for. */
export function beforeRead(call: SessionCall, level?: ReadLevel, key?: Uint8Array): Promise<void> | undefined {
  const { after } = call.query;
  return (
    after &&
    follow(call, after, (groupOf) => {
      if (level !== 'session' && level !== 'causal' && level !== 'sequential') return [];
      if (key === undefined) return [...after.revisions.keys()];
      return level === 'session' ? [groupOf(key)] : [groupOf(key), ...latestGroupOf(after)];
    })
  );
}

async function follow(
  { client, options }: SessionCall,
  after: Seen,
  select: (groupOf: (key: Uint8Array) => GroupId) => GroupId[],
): Promise<void> {
  const waiting = { timeoutMs: options.timeoutMs };
  const lastGroup = Math.max(...after.revisions.keys());
  let layout = client.layout ?? (await client.ready(waiting));
  // The token may come from a node that has learned of a split earlier.
  if (after.clusterId === layout.clusterId && lastGroup >= layout.groups.length)
    layout = await transactionPartsOf(client).refreshLayout(waiting);
  if (after.clusterId !== layout.clusterId || lastGroup >= layout.groups.length)
    throw new KvorumError('foreign-session', 'the session token belongs to another cluster; omit the parameter after');
  const groups = select((key) => groupOfKey(layout, key));
  await catchUpWith(client, after, groups, waiting);
}

function latestGroupOf({ revisions }: Seen): GroupId[] {
  const latest = Math.max(...revisions.values());
  return [...revisions.keys()].filter((group) => revisions.get(group) === latest).slice(0, 1);
}

export class Session {
  readonly #call: SessionCall;
  readonly #revisions: Map<GroupId, Version>;

  constructor(call: SessionCall) {
    this.#call = call;
    this.#revisions = new Map(call.query.after?.revisions);
  }

  /** `version` is that of the key in the result, if it has one. */
  note(served: ServedBy, version = 0): this {
    return served.revision === 0 ? this : this.#raise(served.group, revisionSeenBy(served, version));
  }

  /**
   * Only a transaction's home is in `served`. The client has seen its revisions in the groups of the other keys, or in
   * their ancestors if a split has followed the commit.
   */
  noteTransaction(served: ServedBy, keys: readonly Bytes[]): this {
    const { session } = this.#call.client;
    const layout = this.#call.client.layout as Layout;
    const groups = keys.map((key) => groupOfKey(layout, typeof key === 'string' ? encodeUtf8(key) : key));
    const others = groups.flatMap((group) => lineageOf(layout, group)).filter((group) => group !== served.group);
    const seen = others.length === 0 ? undefined : parseToken(session.token()).revisions;
    for (const group of others) this.#raise(group, seen?.get(group) ?? 0);
    return this.note(served);
  }

  #raise(group: GroupId, revision: Version): this {
    if (revision > (this.#revisions.get(group) ?? 0)) this.#revisions.set(group, revision);
    return this;
  }

  /** With an ETag, if `version` is that of an existing key. */
  headers(version = 0): Record<string, string> {
    const token = formatToken({ clusterId: this.#call.client.layout?.clusterId ?? '', revisions: this.#revisions });
    return version === 0 ? { 'kvorum-session': token } : { etag: `"${version}"`, 'kvorum-session': token };
  }
}

/** The headers of a reply about one key, whose version is 0 if it is absent. */
export function keyHeaders(call: SessionCall, served: ServedBy, version = 0): Record<string, string> {
  return new Session(call).note(served, version).headers(version);
}
