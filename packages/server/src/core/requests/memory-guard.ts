/**
 * Keeps what a node's replicas hold together within its memory budget. Budgets differ between nodes, so a leader decides before it
 * proposes, and applying an entry never depends on them.
 *
 * 1. Growing writes are refused as `busy` while too much data waits for the disk: large requests first, so that modest clients go on.
 * 2. With more of it, followers delay the messages of their leaders (held-messages.ts). The data reaches the disk without those messages.
 * 3. While memory is full, commands are refused that add to what stays in memory: leases, lock claims and large kept replies.
 * 4. The metadata group is exempt.
 *
 * State: the groups that wait under rule 2.
 */
import type { CommandCursor, GroupId, GroupRequest, Limits } from '@kvorum/common';
import { METADATA_GROUP, RETRY_AFTER_MS_MAX } from '@kvorum/common';
import type { Refused } from '../replies.ts';
import { refusal } from '../replies.ts';
import type { Flusher } from '../replication/flusher.ts';
import type { GroupReplica } from '../replication/group-replica.ts';
import { growingCommands } from '../state/growing-commands.ts';

export interface MemoryGuardHost {
  readonly limits: Limits;
  readonly memory: { readonly isFull: boolean } | undefined;
  readonly flusher: Pick<Flusher, 'unwrittenBytes' | 'hurry'>;
  readonly loop: { readonly uncommittedBytes: number; wake(group: GroupId): void };
}

const SMALL_REQUEST_BYTES = 4096;
/** Shares of `unwrittenBytesPerNodeMax`. Followers wait between the two, so that the groups of other leaders cannot crowd out small writes. */
const LARGE_SHARE = 1 / 2;
const SMALL_SHARE = 2;
/** A group whose sessions keep less than this is not what has filled the memory. */
const KEPT_REPLY_BYTES_MIN = 1024 * 1024;

export class MemoryGuard {
  readonly #host: MemoryGuardHost;
  readonly #waiting = new Set<GroupId>();

  constructor(host: MemoryGuardHost) {
    this.#host = host;
  }

  /** Rules 1 and 3. */
  refusalOf(replica: Pick<GroupReplica, 'logState'>, request: GroupRequest): Refused | undefined {
    if (request.type !== 'execute' || request.group === METADATA_GROUP) return undefined;
    const { commands, group } = request;
    const isBehind = this.#exceeds(commands.weight > SMALL_REQUEST_BYTES ? LARGE_SHARE : SMALL_SHARE);
    if (!isBehind && this.#host.memory?.isFull !== true) return undefined;
    const keepsReplies = (replica.logState?.keptReplyBytes ?? 0) > KEPT_REPLY_BYTES_MIN;
    for (const cursor of growingCommands(commands)) {
      if (isBehind) {
        const message = `the leader of group ${group} has too much unwritten data; retry later`;
        // A retry sends all values again.
        return { ...refusal('busy', message), retryAfterMs: RETRY_AFTER_MS_MAX };
      }
      if (staysInMemory(cursor, keepsReplies))
        return refusal(
          'busy',
          `the leader of group ${group} is out of memory; end leases and locks, or raise --memory`,
        );
    }
    return undefined;
  }

  /** Rule 2. The group is woken when it may go on. */
  shouldWait(group: GroupId): boolean {
    if (group === METADATA_GROUP || !this.#exceeds(1)) return false;
    this.#waiting.add(group);
    return true;
  }

  endTurn(): void {
    if (this.#waiting.size === 0 || this.#exceeds(1)) return;
    for (const group of this.#waiting) this.#host.loop.wake(group);
    this.#waiting.clear();
  }

  #exceeds(share: number): boolean {
    const { flusher, loop, limits } = this.#host;
    if (flusher.unwrittenBytes + loop.uncommittedBytes <= share * limits.unwrittenBytesPerNodeMax) return false;
    flusher.hurry();
    return true;
  }
}

function staysInMemory(cursor: CommandCursor, keepsReplies: boolean): boolean {
  if (cursor.type === 'put' || cursor.type === 'add') return false;
  const outer = cursor.decode();
  const command = outer.type === 'idempotent' ? outer.command : outer;
  if (keepsReplies || command.type === 'lease-grant' || command.type === 'lock') return true;
  return 'operations' in command && command.operations.some((each) => 'expiry' in each && each.expiry.type === 'lease');
}
