/** Refuses a write for lack of space so that `not-applied` also holds for its earlier attempts. Stateless. */
import type { ExecuteRequest, GroupId, GroupReply } from '@kvorum/common';
import type { GroupReplica } from '../replication/group-replica.ts';
import type { NextStage, Waiter } from '../messages/waiter.ts';
import { refusal } from '../messages/replies.ts';
import { Prefetcher } from '../storage/prefetcher.ts';
import type { AppliedStateStorage } from '../storage/storage-ports.ts';

interface Host {
  readonly stateStorage: Pick<AppliedStateStorage, 'prefetch'>;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
}

/**
 * Has a quorum confirm the leader, and then passes on a write that the group has seen before, or refuses it. The result
 * of an idempotency key may be cold; the leader is then confirmed again once it is loaded.
 */
export function refuseUnlessRepeat(
  host: Host,
  replica: GroupReplica,
  request: ExecuteRequest,
  refused: GroupReply,
  waiter: Waiter,
  next: NextStage,
): void {
  if (!replica.hasState) return waiter.reply(refused);
  const reply = (confirmation: GroupReply): void => {
    if (confirmation.type === 'refused') return waiter.reply(confirmation);
    const found = prefetcher.read(() => ({ isRepeat: replica.applied.isRepeat(request) }));
    if (found?.isRepeat === true) next(request, waiter);
    else if (found !== undefined) waiter.reply(refused);
  };
  const { group } = request;
  const confirm = (): void => replica.submit({ type: 'revision', group, atLeast: 0 }, { reply });
  const prefetcher = new Prefetcher(host.stateStorage, () => {
    if (host.replicas.get(group) === replica) confirm();
    else waiter.reply(refusal('unavailable', `group ${group} is no longer served by this node`));
  });
  confirm();
}
