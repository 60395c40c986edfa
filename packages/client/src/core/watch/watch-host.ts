/**
 * What subscriptions and watchers need from the client core. watches.ts implements it; tests replace it with a model of
 * the servers.
 */
import type {
  Clock,
  GroupId,
  KvorumError,
  Layout,
  NodeId,
  Page,
  Random,
  ScanQuery,
  Version,
  WatchRequest,
} from '@kvorum/common';
import { backoffMs } from '../steps/retry.ts';
import type { Answer, OnPushed, ReplyStream } from '../links/node-link.ts';
import type { ClientTimings } from '../timings.ts';

export interface PageAt extends Page {
  readonly revision: Version;
}

export interface WatchHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly timings: ClientTimings;
  layout(): Layout | undefined;
  refreshLayout(): void;
  /** The group's last known leader; 0 if unknown. */
  leaderOf(group: GroupId): NodeId;
  isReachable(node: NodeId): boolean;
  /** How long an answer of the node may take. */
  attemptTimeoutMs(node: NodeId): number;
  /** When the connection to the node last made progress on a slow link. Its streams may be queued behind that. */
  advancedMs?(node: NodeId): number;
  /** Identifies the connection that `open` would use. */
  linkOf(node: NodeId): object;
  /** A stream of the node has fallen silent, so its connection may be dead. */
  checkConnection(node: NodeId): void;
  /** Never calls back before it has returned. */
  open(
    node: NodeId,
    request: WatchRequest,
    credit: number,
    onPushed: OnPushed,
    done: (answer: Answer) => void,
  ): ReplyStream;
  /** A linearizable read. Never calls back before it has returned. Returns a function that cancels the read. */
  read(group: GroupId, query: ScanQuery, done: (page: PageAt | KvorumError) => void): () => void;
  /** Makes the client's session include a revision. */
  observe(group: GroupId, revision: Version): void;
}

export function retryDelayMs({ random, timings }: WatchHost, failures: number): number {
  return backoffMs(random, { pauseMsMin: timings.backoffMsMin, pauseMsMax: timings.watchBackoffMsMax }, failures);
}
