/**
 * The direct reads of one caller of a gateway in this process: function calls that read the partitions which this node
 * leads. replication/reads/direct-reader.ts says when a leader declines. Stateless.
 *
 * Invariant: a key is read only if the same `get` from the caller would be authorized and valid. Any other read is
 * declined, and the caller's ordinary request then gets the refusal. The owner of an attachment is not checked: a
 * gateway shows pages only through the key that their head names.
 */
import type { Credential, GroupId, GroupRequest, Served, Version } from '@kvorum/common';
import { groupOfKey } from '@kvorum/common';
import { addressOf } from '@kvorum/common/internal';
import type { DecisionLookUp, DirectAnswer } from '../replication/reads/direct-reader.ts';
import type { AccessControl } from './access/access-control.ts';
import type { HostedGroups } from './member/hosted-groups.ts';

/** @internal */
export interface DirectRead extends Omit<DirectAnswer, 'decidedAt'> {
  readonly key: Uint8Array;
  readonly group: GroupId;
  readonly isFromIntent: boolean;
  readonly served: Served;
  /** The highest revision, in any group, that the answer depends on. */
  readonly latestRevision: Version;
}

interface Host {
  readonly local: { readonly groups: HostedGroups | undefined };
  readonly access: Pick<AccessControl, 'allows'>;
}

/** @internal */
export class DirectReads {
  readonly #host: Host;
  readonly #credential: Credential;

  constructor(host: Host, credential: Credential) {
    this.#host = host;
    this.#credential = credential;
  }

  /** Returns undefined unless this node leads the key's partition, has made all its cuts, and can answer at once. */
  read(key: Uint8Array): DirectRead | undefined {
    const { groups } = this.#host.local;
    if (groups === undefined) return undefined;
    const group = groupOfKey(groups.layout, key);
    const replica = groups.replicas.get(group);
    if (replica?.serves !== true) return undefined;
    const request: GroupRequest = { type: 'read', query: { type: 'get', key }, ...addressOf(groups.layout, group) };
    if (!replica.applied.hasKeysOf(request)) return undefined;
    if (!this.#host.access.allows(this.#credential, { type: 'group', forward: false, request })) return undefined;
    if (groups.router.check(request) !== undefined) return undefined;
    // A commit record proves the commit, even at a follower of the intent's home.
    const decisionOf: DecisionLookUp = ({ home, revision }) =>
      groups.replicas.get(home)?.applied.coordination?.decisions.recordOf({ group, revision })?.decidedAt;
    const answer = replica.core.directReader.read(key, decisionOf);
    if (answer === undefined) return undefined;
    const { found, removedVersionMax, decidedAt } = answer;
    const served = { node: groups.self, ballot: replica.term.number, revision: replica.applied.revision };
    const latestRevision = Math.max(served.revision, decidedAt ?? 0);
    return { key, found, group, served, removedVersionMax, isFromIntent: decidedAt !== undefined, latestRevision };
  }

  /**
   * Has a quorum confirm that this node still leads the read's partition, under the same ballot. If it does, later
   * direct reads include every write that was acknowledged before this call.
   */
  confirm({ key, group, served }: Pick<DirectRead, 'key' | 'group' | 'served'>, done: (leads: boolean) => void): void {
    const { groups } = this.#host.local;
    if (groups === undefined || groupOfKey(groups.layout, key) !== group) return done(false);
    const address = addressOf(groups.layout, group);
    // This linearizable query reads no key, so it waits for no disk, intent or tick.
    groups.router.submit({ type: 'read', ...address, query: { type: 'removals', key } }, false, {
      reply: (reply) => done(reply.type === 'removals' && reply.served.ballot === served.ballot),
    });
  }
}
