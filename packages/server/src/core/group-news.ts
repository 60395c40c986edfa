/**
 * What happened to groups, for the log: one line for all groups to which the same happened in one turn for the same reason,
 * rather than a line for each. A node that dies changes the leader of many groups at once.
 *
 * State: the lines of this turn, and of each group who leads it and why this node last set out to; how long the disk has hung.
 */
import type { GroupId, LogFields, Logger, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { formatTerm } from '@kvorum/consensus';
import type { ReplicaEvent } from './replication/replication-protocol.ts';

type NewsKind =
  | 'leading'
  | 'leader-transferred'
  | 'quorum-lost'
  | 'disk-stalled'
  | 'stepped-down'
  | 'snapshot-needed'
  | 'retention-exceeded'
  | 'learner-waits'
  | 'learner-done'
  | 'other-log';

interface Item {
  readonly group: GroupId;
  /** What belongs to the group alone, such as the ballot. */
  readonly detail: string;
}

/**
 * Why a node sets out to lead a group: it knows of no leader since it started; the leader does not answer it; the leader answers and
 * does not lead, since its disk stalls or no majority follows it; or the leader asked it to.
 */
export type ElectionCause = 'no-leader' | 'silent' | 'unable' | 'asked';

export interface GroupNewsHost {
  readonly self: NodeId;
  /** Full or hanging. */
  readonly isDiskStalled: boolean;
  suspects(node: NodeId): boolean;
}

export class GroupNews {
  readonly #logger: Logger;
  readonly #host: GroupNewsHost;
  /** By kind and reason. */
  readonly #items = new Map<string, { readonly kind: NewsKind; readonly why: string; readonly items: Item[] }>();
  /** The last that was known to lead. */
  readonly #leaders = new Map<GroupId, NodeId>();
  /** As people are told it. */
  readonly #reasonsToLead = new Map<GroupId, string>();
  /** Who asked this node to lead the group in its place. */
  readonly #askedBy = new Map<GroupId, NodeId>();
  /** As of the last heartbeat round; undefined while the disk responds. */
  #hungCommitMs: number | undefined;

  constructor(logger: Logger, host: GroupNewsHost) {
    this.#logger = logger;
    this.#host = host;
  }

  /** Tells what people should know of; of `snapshot-needed`, once the snapshot is being fetched. */
  tell(group: GroupId, event: ReplicaEvent): void {
    switch (event.type) {
      case 'leading':
        this.#add(event.type, group, formatTerm(event.term), this.reasonToLead(group));
        return;
      case 'leader-transferred':
        this.#add(event.type, group, '', nodeName(event.to));
        return;
      case 'asked-to-lead':
        this.#askedBy.set(group, event.from);
        return;
      case 'quorum-lost':
        // A leader with a stalled disk gives up its quorum on purpose, so that another member takes over.
        this.#add(this.#host.isDiskStalled ? 'disk-stalled' : event.type, group, formatTerm(event.term), '');
        return;
      case 'stepped-down':
        this.#add(event.type, group, formatTerm(event.term), '');
        return;
      case 'leader-changed':
        if (event.term.node !== 0) this.#leaders.set(group, event.term.node);
        this.#logger.debug(`group ${group} follows ballot ${formatTerm(event.term)}`);
        return;
      case 'implausible': {
        const peer = nodeName(event.from);
        this.#logger.warn(
          `${peer} sent the implausibly high ballot ${formatTerm(event.term)} in group ${group}; it is ignored`,
          { event: 'peer.implausible', peer },
        );
        return;
      }
      case 'snapshot-needed':
        this.#add(event.type, group, '', nodeName(event.from));
        return;
      case 'learner-waits':
        this.#add(event.type, group, '', event.missing.map(nodeName).join(' and '));
        return;
      case 'retention-exceeded':
      case 'learner-done':
        this.#add(event.type, group, '', '');
        return;
      case 'other-log':
        this.#add(event.type, group, '', nodeName(event.from));
        return;
      case 'reconfigured': {
        const { number, members } = event.configuration;
        const message = `group ${group} has configuration ${number}: ${members.map(nodeName).join(', ')}`;
        this.#logger.info(message, { event: 'group.reconfigured', group });
        return;
      }
      case 'applied':
      case 'standing':
      case 'heartbeat-changed':
      case 'bad-message':
        return;
    }
  }

  /** Logs that the disk began to hang, or responds again. `hungCommitMs` is undefined unless a WAL write is overdue. */
  onHeartbeatRound(hungCommitMs: number | undefined): void {
    const before = this.#hungCommitMs;
    this.#hungCommitMs = hungCommitMs;
    if (before === undefined && hungCommitMs !== undefined) {
      const waitedMs = Math.round(hungCommitMs);
      this.#logger.warn(
        `the disk is stalled: a WAL write has not completed for ${waitedMs} ms. This node acknowledges no writes and leads no group until it does; check the disk of the data directory`,
        { event: 'disk.stalled', waitedMs },
      );
    } else if (before !== undefined && hungCommitMs === undefined) {
      const waitedMs = Math.round(before);
      this.#logger.info(`the disk responds again, after a stall of at least ${waitedMs} ms`, {
        event: 'disk.recovered',
        waitedMs,
      });
    }
  }

  /** This node sets out to lead the group. */
  onStanding(group: GroupId): ElectionCause {
    // Who asked led it, which this node may not have heard of since it started.
    const leader = this.#askedBy.get(group) ?? this.#leaders.get(group) ?? 0;
    const cause = this.#causeOf(group, leader);
    this.#askedBy.delete(group);
    this.#reasonsToLead.set(group, leader === this.#host.self ? 'elected again' : reasonOf(cause, leader));
    return cause;
  }

  /** Why this node last started an election in the group. */
  reasonToLead(group: GroupId): string {
    return this.#reasonsToLead.get(group) ?? '';
  }

  #causeOf(group: GroupId, leader: NodeId): ElectionCause {
    if (leader === 0) return 'no-leader';
    if (this.#askedBy.has(group)) return 'asked';
    return this.#host.suspects(leader) ? 'silent' : 'unable';
  }

  /** The group is not hosted any more. */
  forget(group: GroupId): void {
    this.#leaders.delete(group);
    this.#reasonsToLead.delete(group);
    this.#askedBy.delete(group);
  }

  /** Writes the lines of this turn. */
  flush(): void {
    if (this.#items.size === 0) return;
    for (const { kind, why, items } of this.#items.values()) this.#write(kind, why, items);
    this.#items.clear();
  }

  /** `why` is what the groups have in common. */
  #add(kind: NewsKind, group: GroupId, detail: string, why: string): void {
    const name = `${kind} ${why}`;
    const known = this.#items.get(name);
    if (known === undefined) this.#items.set(name, { kind, why, items: [{ group, detail }] });
    else known.items.push({ group, detail });
  }

  #write(kind: NewsKind, why: string, items: readonly Item[]): void {
    const groups = `group${items.length > 1 ? 's' : ''} ${items.map(({ group }) => group).join(', ')}`;
    const details = items.map(({ detail }) => detail).join(', ');
    const ballots = `ballot${items.length > 1 ? 's' : ''} ${details}`;
    const fields: LogFields = { event: `group.${kind}` };
    switch (kind) {
      case 'leading':
        this.#logger.info(`leads ${groups} with ${ballots}: ${why}`);
        return;
      case 'leader-transferred':
        this.#logger.info(`transfers leadership of ${groups} to ${why}`, fields);
        return;
      case 'quorum-lost':
        // Comes again and again where a link flaps.
        this.#logger.warn(`leads ${groups} with ${ballots}, but reaches no majority`, fields);
        return;
      case 'disk-stalled':
        this.#logger.warn(`stops leading ${groups} with ${ballots}: its disk is stalled or full`, fields);
        return;
      case 'stepped-down':
        this.#logger.info(`no longer leads ${groups}: a higher ballot than ${details} was seen`, fields);
        return;
      case 'learner-waits':
        if (why === '') this.#logger.error(`${LOST} ${groups}: ${RESTORE}`, fields);
        else
          this.#logger.warn(
            `recovery of ${groups} is waiting for ${why}; this node does not vote until it has caught up`,
            fields,
          );
        return;
      case 'learner-done':
        this.#logger.info(`recovery complete; voting resumed in ${groups}`, fields);
        return;
      case 'retention-exceeded':
        this.#logger.warn(
          `log retention limit exceeded in ${groups}: writes outpace a member that is receiving a snapshot, so it will need another snapshot`,
          fields,
        );
        return;
      case 'other-log':
        this.#logger.error(
          `ignores the vote of ${why} in ${groups}: its decided log diverges. A node was started with a stale data directory`,
          fields,
        );
        return;
      case 'snapshot-needed':
        this.#logger.info(`requests a snapshot of ${groups}: ${why} has compacted the missing log entries`, fields);
        return;
    }
  }
}

const LOST = 'a majority of the members lost durable state in';
const RESTORE =
  'acknowledged writes may be missing, so no leader is elected; restore a backup into a new cluster (kvorum client restore)';

function reasonOf(cause: ElectionCause, leader: NodeId): string {
  switch (cause) {
    case 'no-leader':
      return 'it had no leader';
    case 'asked':
      return `${nodeName(leader)} transferred leadership`;
    case 'silent':
      return `${nodeName(leader)}, the previous leader, does not respond`;
    case 'unable':
      return `${nodeName(leader)}, the previous leader, responds but can no longer lead (see its log)`;
  }
}
