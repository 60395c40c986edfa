/**
 * Keeps what a node's replicas hold together within its memory budget. Budgets differ between nodes, so a leader
 * decides before it proposes, and applying an entry never depends on them.
 *
 * 1. Growing writes are refused as `busy` while too much data waits for the disk: large requests first, so that clients
 *    with small ones can continue.
 * 2. With more of it, followers delay the messages of their leaders (delayed-messages.ts). The data reaches the disk
 *    without those messages.
 * 3. A short command can write much, which shows only when it is applied. So replicas then also wait before they apply
 *    entries, and take turns.
 * 4. While memory is full, a group with many leases, many registered indexes or large kept replies refuses the
 *    commands that add to them. For leases and indexes, the memory of every host counts (member-budgets.ts).
 * 5. The metadata group is exempt.
 *
 * State: the groups that wait under rules 2 and 3, and those that go next. Invariant: while a group waits, a flush or a
 * WAL write is in flight.
 */
import type { CommandCursor, ExecuteRequest, GroupId } from '@kvorum/common';
import { METADATA_GROUP, nodeName, RETRY_AFTER_MS_MAX } from '@kvorum/common';
import { shareOf } from '@kvorum/common/internal';
import type { Refused } from '../../messages/replies.ts';
import { limitRefusal, refusal } from '../../messages/replies.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import { growingCommands } from '../../state/growing-commands.ts';
import type { MemberBudgets } from './member-budgets.ts';
import type { FeatureHost } from '../feature-host.ts';

const SMALL_REQUEST_BYTES = 4096;
/**
 * Shares of `unwrittenBytesPerNodeMax`. Followers wait between the two, so that the groups of other leaders cannot
 * crowd out small writes.
 */
const LARGE_SHARE = 1 / 2;
const SMALL_SHARE = 2;
/** The size of all groups' leases, or registrations, below which they are not what has filled the memory. */
const LEASE_BYTES_MIN = 4 * 1024 * 1024;
/** The fraction of `keptReplyBytesPerNodeMax` up to which a group's kept replies are not what has filled the memory. */
const KEPT_REPLY_SHARE = 1 / 4;
/**
 * The number of leases, lock claims and leased keys that a token may always have in a group, per share, whatever
 * other tokens hold.
 */
const FEW_LEASES = 64;
/** The same for the memory of a token's registrations. */
const FEW_REGISTRATION_BYTES = 64 * 1024;

export class MemoryGuard {
  readonly #host: FeatureHost;
  readonly #budgets: MemberBudgets;
  readonly #waiting = new Set<GroupId>();
  readonly #toApply = new Set<GroupId>();
  readonly #granted = new Set<GroupId>();

  constructor(host: FeatureHost, budgets: MemberBudgets) {
    this.#host = host;
    this.#budgets = budgets;
  }

  /** The refusal of a write under rules 1 and 4; undefined if it is admitted. */
  refusalOf(replica: Pick<GroupReplica, 'applied'>, request: ExecuteRequest): Refused | undefined {
    if (request.group === METADATA_GROUP) return undefined;
    const { commands, group } = request;
    const isBehind = this.#exceeds(commands.weight > SMALL_REQUEST_BYTES ? LARGE_SHARE : SMALL_SHARE);
    const fullHost = this.#budgets.limitsOf(group)?.fullHost;
    if (!isBehind && fullHost === undefined && this.#host.memory?.isFull !== true) return undefined;
    for (const cursor of growingCommands(commands)) {
      if (isBehind) {
        const message = `the leader of group ${group} has too much unwritten data; retry later`;
        // Ask for the longest pause, because a retry sends all values again.
        return { ...refusal('busy', message), retryAfterMs: RETRY_AFTER_MS_MAX };
      }
      const remedy = this.#remedyFor(cursor, replica, request.principal);
      if (remedy === undefined) continue;
      const node = fullHost === undefined ? 'the leader' : `member ${nodeName(fullHost)}`;
      const message = `${node} of group ${group} is out of memory; ${remedy}, or raise --memory`;
      // An index works without a registration, so its client must not wait for one.
      if (cursor.type === 'index-register')
        return limitRefusal('table-full', `the index cannot be registered: ${message}`);
      return refusal('busy', message);
    }
    return undefined;
  }

  /** Whether the group must wait under rule 2. It is woken when it may continue. */
  shouldWait(group: GroupId): boolean {
    if (group === METADATA_GROUP || !this.#exceeds(1)) return false;
    this.#waiting.add(group);
    this.#host.turnListeners.add(this);
    return true;
  }

  /**
   * Whether the group may apply entries (rule 3). It is woken when it may ask again. On a full disk no flush ends, and
   * reads and deletes must continue.
   */
  mayApply(group: GroupId): boolean {
    if (group === METADATA_GROUP || this.#host.logStorage.isFull) return true;
    const isNext = this.#granted.delete(group) || this.#toApply.size === 0;
    if (isNext && !this.#exceeds(1)) return true;
    this.#toApply.add(group);
    this.#host.turnListeners.add(this);
    return false;
  }

  endTurn(): void {
    if (this.#toApply.size + this.#waiting.size === 0) return void this.#host.turnListeners.delete(this);
    const isBehind = this.#exceeds(1);
    if (isBehind && !this.#host.logStorage.isFull) return;
    for (const group of this.#toApply) this.#granted.add(group);
    this.#wakeAll(this.#toApply);
    if (!isBehind) this.#wakeAll(this.#waiting);
  }

  #wakeAll(groups: Set<GroupId>): void {
    for (const group of groups) this.#host.loop.wake(group);
    groups.clear();
  }

  /** The remedy for a command that rule 4 refuses; undefined if it is admitted. */
  #remedyFor(cursor: CommandCursor, { applied }: Pick<GroupReplica, 'applied'>, principal = 0): string | undefined {
    if (cursor.type === 'put' || cursor.type === 'add') return undefined;
    const { replicas, settings, memory } = this.#host;
    if (cursor.type === 'index-register') {
      const indexes = applied.coordination?.indexes;
      if (indexes === undefined || indexes.registrationOf(cursor.decode().key) !== undefined) return undefined;
      const isModest = principal !== 0 && indexes.bytesHeldBy(principal) < FEW_REGISTRATION_BYTES;
      return !isModest && indexes.bytes * replicas.size > LEASE_BYTES_MIN ? 'drop unused indexes' : undefined;
    }
    if (addsToLeases(cursor)) {
      const few = shareOf(FEW_LEASES, this.#host.layout().groups.length - 1);
      const isModest = principal !== 0 && applied.coordination?.leases.hasFewerThan(few, principal) === true;
      return !isModest && applied.leaseBytes * replicas.size > LEASE_BYTES_MIN ? 'end leases and locks' : undefined;
    }
    if (
      memory?.isFull !== true ||
      applied.keptReplyBytes <= KEPT_REPLY_SHARE * settings.limits.keptReplyBytesPerNodeMax
    )
      return undefined;
    return 'wait until idle sessions with large replies have expired';
  }

  #exceeds(share: number): boolean {
    const { flusher, loop } = this.#host;
    const { limits } = this.#host.settings;
    if (flusher.unwrittenBytes + loop.uncommittedBytes <= share * limits.unwrittenBytesPerNodeMax) return false;
    flusher.hurry();
    return true;
  }
}

function addsToLeases(cursor: CommandCursor): boolean {
  const outer = cursor.decode();
  const command = outer.type === 'idempotent' ? outer.command : outer;
  if (command.type === 'lease-grant' || command.type === 'lock') return true;
  return 'operations' in command && command.operations.some((each) => 'expiry' in each && each.expiry.type === 'lease');
}
