import type { ExecuteRequest, GroupId, GroupRequest, NodeId, Version } from '@kvorum/common';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import type { Waiter } from '../../messages/waiter.ts';

/** What the guards need of a replica's `LogState`, which describes the fields. */
interface GuardedState {
  readonly index: number;
  readonly revision: Version;
  readonly keptReplyBytes: number;
  readonly sessionBytes: number;
  readonly leaseBytes: number;
  readonly expiryPacer: { bytesMax: number | undefined; readonly isInFlight: boolean };
  readonly coordination: CoordinationView | undefined;
  isRepeat(request: ExecuteRequest): boolean;
}

/** What the guards need of a `GroupReplica`, which describes the fields. */
export interface GuardedReplica {
  readonly group: GroupId;
  readonly members: readonly NodeId[];
  readonly hosts: readonly NodeId[];
  readonly leader: NodeId;
  readonly serves: boolean;
  readonly healthy: boolean;
  readonly protocol: { readonly traits: { readonly leader: string } };
  readonly log: { readonly logLength: number } | undefined;
  readonly logState: GuardedState | undefined;
  submit(request: GroupRequest, waiter: Waiter): void;
}
