/**
 * Logs group events. The same event in several groups during one turn becomes a single line, because a node that dies
 * changes the leader of many groups at once.
 *
 * State: the lines of this turn; each group's leader and why this node last started an election in it.
 */
import type { GroupId, Logger, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { formatTerm } from '@kvorum/consensus';
import type { ReplicaEvent } from '../../replication/replication-protocol.ts';

/**
 * Formats a line for several groups. `groups` and `ballots` are phrases, such as "groups 1, 2"; `terms` is the bare
 * list of ballots.
 */
type Wording = (groups: string, ballots: string, terms: string) => string;

/** The events of one turn that differ only in the group and its ballot. */
interface Line {
  readonly kind: string;
  readonly level: 'info' | 'warn' | 'error';
  readonly wording: Wording;
  readonly groups: GroupId[];
  readonly terms: string[];
}

/**
 * Why a node starts an election. `no-leader`: it has known no leader since it started. `silent`: the leader does not
 * answer. `unable`: the leader answers, but its disk is stalled or it has no majority. `asked`: the leader is
 * transferring leadership to this node.
 */
export type ElectionCause = 'no-leader' | 'silent' | 'unable' | 'asked';

export interface GroupEventLogHost {
  readonly self: NodeId;
  readonly disk: { readonly isStalled: boolean };
  readonly turnListeners: Set<{ endTurn(): void }>;
  isAlive(node: NodeId): boolean;
}

export class GroupEventLog {
  readonly #logger: Logger;
  readonly #host: GroupEventLogHost;
  /** The lines of this turn, keyed by their text without groups and ballots. */
  readonly #lines = new Map<string, Line>();
  /** The last known leader of each group. */
  readonly #leaders = new Map<GroupId, NodeId>();
  /** The reason for this node's last election in each group, as worded in the log. */
  readonly #reasonsToLead = new Map<GroupId, string>();
  /** The leader that asked this node to take over, by group. */
  readonly #askedBy = new Map<GroupId, NodeId>();

  constructor(logger: Logger, host: GroupEventLogHost) {
    this.#logger = logger;
    this.#host = host;
  }

  /**
   * Logs an event that matters to operators. The caller reports `snapshot-needed` only once the transfer has started.
   */
  tell(group: GroupId, event: ReplicaEvent): void {
    const term = 'term' in event ? formatTerm(event.term) : '';
    const peer = 'from' in event ? nodeName(event.from) : '';
    const add = (level: Line['level'], wording: Wording, kind: string = event.type): void =>
      this.#add({ kind, level, wording }, group, term);
    switch (event.type) {
      case 'leading': {
        const why = this.reasonToLead(group);
        return add('info', (groups, ballots) => `leads ${groups} with ${ballots}: ${why}`);
      }
      case 'leader-transferred':
        return add('info', (groups) => `transfers leadership of ${groups} to ${nodeName(event.to)}`);
      case 'asked-to-lead':
        this.#askedBy.set(group, event.from);
        return;
      case 'quorum-lost':
        // A leader with a stalled disk gives up its quorum on purpose, so that another member takes over.
        if (this.#host.disk.isStalled)
          return add(
            'warn',
            (groups, ballots) => `stops leading ${groups} with ${ballots}: its disk is stalled or full`,
            'disk-stalled',
          );
        // This line repeats while a link flaps.
        return add('warn', (groups, ballots) => `leads ${groups} with ${ballots}, but reaches no majority`);
      case 'stepped-down':
        return add('info', (groups, _, terms) => `no longer leads ${groups}: a higher ballot than ${terms} was seen`);
      case 'leader-changed':
        if (event.term.node !== 0) this.#leaders.set(group, event.term.node);
        return this.#logger.debug(`group ${group} follows ballot ${term}`);
      case 'implausible': {
        const message = `${peer} sent the implausibly high ballot ${term} in group ${group}; it is ignored`;
        return this.#logger.warn(message, { event: 'peer.implausible', peer });
      }
      case 'snapshot-needed':
        return add(
          'info',
          (groups) => `requests a snapshot of ${groups}: ${peer} has compacted the missing log entries`,
        );
      case 'learner-waits': {
        const missing = event.missing.map(nodeName).join(' and ');
        if (missing === '') return add('error', (groups) => `${LOST} ${groups}: ${RECOVER}`);
        return add(
          'warn',
          (groups) => `recovery of ${groups} is waiting for ${missing}; this node does not vote until it has caught up`,
        );
      }
      case 'learner-done':
        return add('info', (groups) => `recovery complete; voting resumed in ${groups}`);
      case 'retention-exceeded':
        return add(
          'warn',
          (groups) =>
            `log retention limit exceeded in ${groups}: writes outpace a member that is receiving a snapshot, so it will need another snapshot`,
        );
      case 'other-log':
        return add(
          'error',
          (groups) =>
            `ignores the vote of ${peer} in ${groups}: its decided log diverges. A node was started with a stale data directory`,
        );
      case 'reconfigured': {
        const { number, members } = event.configuration;
        const message = `group ${group} has configuration ${number}: ${members.map(nodeName).join(', ')}`;
        return this.#logger.info(message, { event: 'group.reconfigured', group });
      }
      case 'split':
        return add('info', (groups) => `has split ${groups}`);
      case 'applied':
      case 'standing':
      case 'heartbeat-changed':
      case 'bad-message':
        return;
    }
  }

  /** Records that this node starts an election in the group, and returns the cause. */
  onStanding(group: GroupId): ElectionCause {
    // The node that asked was the leader, even if this node has seen no leader since it started.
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
    return !this.#host.isAlive(leader) ? 'silent' : 'unable';
  }

  /** Drops the state of a group that this node no longer hosts. */
  forget(group: GroupId): void {
    this.#leaders.delete(group);
    this.#reasonsToLead.delete(group);
    this.#askedBy.delete(group);
  }

  /** Writes the lines of this turn. */
  endTurn(): void {
    this.#host.turnListeners.delete(this);
    for (const { kind, level, wording, groups, terms } of this.#lines.values()) {
      const plural = groups.length > 1 ? 's' : '';
      const list = terms.join(', ');
      const message = wording(`group${plural} ${groups.join(', ')}`, `ballot${plural} ${list}`, list);
      if (kind === 'leading') this.#logger[level](message);
      else this.#logger[level](message, { event: `group.${kind}` });
    }
    this.#lines.clear();
  }

  #add(event: Pick<Line, 'kind' | 'level' | 'wording'>, group: GroupId, term: string): void {
    const name = event.wording('', '', '');
    const line = this.#lines.get(name) ?? { ...event, groups: [], terms: [] };
    line.groups.push(group);
    line.terms.push(term);
    this.#lines.set(name, line);
    this.#host.turnListeners.add(this);
  }
}

const LOST = 'a majority of the members lost durable state in';
const RECOVER =
  'acknowledged writes may be missing, so no leader is elected; "kvorum cluster recover" continues with all that the ' +
  'survivors hold, and "kvorum cluster status" says what to do first';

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
