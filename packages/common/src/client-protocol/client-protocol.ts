/**
 * The messages between clients and nodes. A node that joins a cluster uses this protocol too. The encodings are in
 * request-codec.ts, reply-codec.ts and join-protocol.ts.
 *
 * Invariants: a frame is a list of messages, and a reply repeats the id of its request. Ids increase on a connection;
 * an id that does not is a duplicate, and the node closes the connection.
 *
 * docs/reference/wire-protocol.md lists the requests. These rules complete the types below:
 * - `after-splits` and a number precede a request to a group, an `export` or a `snapshot` if the sender's layout has
 *   had that many splits.
 * - `execute` carries the session, its lowest pending sequence (`floor`), the latest revision that the client has seen,
 *   and commands with a sequence number each.
 * - A `read` of a batch of gets is answered by `values`, in order and at one revision. The reply ends with the value
 *   that reaches the group's share of `readBytesPerReplyMax`. The client requests the rest in batches of that many
 *   keys, and each key alone when one key may have caused a refusal.
 * - A query that asks for a run may be answered by `run`: a count, and that many replies with consecutive pages.
 * - `export` streams `page` replies and then `revision`. A page may be empty where many keys were deleted.
 * - `check-in` is answered by `checked-in`, with the state `forming`, `member`, `spare`, `elsewhere`, `not-yet` or
 *   `rejected`. `extended-check-in` appends the node's zone and whether it volunteers for self-healing, and is sent
 *   only if either is set.
 * - `finalize` and `change` are answered by `layout`. A change is complete when the layout has no goal.
 * - `access` is safe to retry. Its `create` carries only the hash of a secret that the client has made, and replies
 *   omit hashes. Its `fetch` needs a node certificate, and gives spares and removed nodes the whole token table.
 *   Its `backup` and `restore` read and merge the tokens with their hashes.
 * - `snapshot` opens a stream: `snapshot` with the id, and `refused` when the cluster snapshot
 *   ends. `cancel` releases the cluster snapshot, and any `credit` keeps it from expiring as idle. `resumable-snapshot`
 *   may ask for a long pause, or name the coordinator and id of a cluster snapshot to resume. A `snapshot-read` is a
 *   `read` of one get or scan that names the id, on the same connection.
 * - `scrub` is answered by `status`, in which the requested scrub is pending.
 * - A `reserved-execute` with any command but `reserve` ends the reservation, and precedes the
 *   writes that waited for it.
 * - A request that meets an intent waits for five heartbeat rounds, or not at all if the intent has lasted ten. Then a
 *   `local-read` is refused as `behind`, a batch of gets as `wrong-group` so that the client splits it, and any other
 *   request as `busy`.
 */
import type {
  AccessReply,
  AccessRequest,
  TokenMergeReply,
  TokenSetReply,
  TokenTableReply,
} from '../access/access-protocol.ts';
import type { ErrorCode } from '../errors/errors.ts';
import type { Address, GroupId, NodeId } from '../ids.ts';
import type { CommandBlock } from '../key-value/command-block.ts';
import type { CommandResult } from '../key-value/commands.ts';
import type { Followed } from '../key-value/page-run.ts';
import type { Answer, Query } from '../key-value/queries.ts';
import { isAnswer } from '../key-value/queries.ts';
import type { Version, Versioned } from '../keys/records.ts';
import type { GetBlock } from '../key-value/get-block.ts';
import type { Layout } from '../layout/layout.ts';
import type { WatchReply, WatchRequest } from '../watch/watch-protocol.ts';
import type { ClientFilter } from '../access/clients.ts';
import type { Problem } from '../errors/problem.ts';
import type { ErrorReason } from '../errors/reasons.ts';
import type { ClusterChange } from './cluster-change.ts';

/** Path and WebSocket subprotocol of the newest version; negotiation.ts has the supported range. */
export const CLIENT_PATH = '/client';
export const CLIENT_PROTOCOL_VERSION = 18;
export const CLIENT_SUBPROTOCOL = `kvorum.client.${CLIENT_PROTOCOL_VERSION}`;

/** A request to one group, sent by a client or forwarded by another node. */
export type GroupRequest = RoutedRequest &
  /** Opens a session through the log; the reply carries the session id. */
  (
    | { readonly type: 'open-session'; readonly group: GroupId; readonly principal?: number }
    | ExecuteRequest
    /**
     * A linearizable read, served by the node that accepts the group's commands, or a get or scan of the open cluster
     * snapshot `snapshot`.
     */
    | { readonly type: 'read'; readonly group: GroupId; readonly query: Query | GetBlock; readonly snapshot?: number }
    /** A read that any member serves from its applied state, once that state is fresh enough. */
    | LocalRead
    /**
     * Asks the leader for the minimum revision that a linearizable read must observe. A group whose revision is below
     * `atLeast`, a revision of another group, first advances to it.
     */
    | { readonly type: 'revision'; readonly group: GroupId; readonly atLeast: Version }
  );

export interface RoutedRequest {
  /**
   * The number of splits in the layout by which the sender has routed the request. Undefined stands for 0. A group that
   * has split more often refuses the request as `wrong-group`, and one that has split less often asks for a retry.
   * `open-session` and `revision` name no keys, and are served under any number.
   */
  readonly splits?: number | undefined;
}

/**
 * Executes commands in order, each at most once: a retry carries the same session and sequence, even in a different
 * batch. `floor` is the session's lowest pending sequence; the group may discard cached replies below it. `after` is
 * the highest revision that the client has seen in any group. The commands get higher revisions, so revisions respect
 * causality (Lamport, 1978).
 */
export interface ExecuteRequest extends RoutedRequest {
  readonly type: 'execute';
  readonly group: GroupId;
  readonly session: number;
  readonly floor: number;
  readonly after: Version;
  /** At least one. Several commands total at most `COMMAND_BYTES_PER_REQUEST_MAX` bytes. */
  readonly commands: CommandBlock;
  /**
   * Who sent the request; absent for an anonymous client. The node that authenticated the client sets it, and only
   * peers encode it.
   */
  readonly principal?: number;
  /** The name of the principal's token, for the history. @internal */
  readonly author?: string;
  /** The prefixes of that token, if the commands name attachments. @internal */
  readonly prefixes?: readonly Uint8Array[];
  /**
   * The reservation that a `reserve` command is about, or that a commit ends. It is not logged.
   *
   * @internal
   */
  readonly reservation?: number | undefined;
}

export interface LocalRead extends RoutedRequest {
  readonly type: 'local-read';
  readonly group: GroupId;
  readonly query: Query | GetBlock;
  /** The minimum revision that the member must have applied. Undefined for a read outside a session. */
  readonly floor: Version | undefined;
  /**
   * The member must have applied every write acknowledged this many milliseconds before the request arrived; 0 makes
   * the read linearizable. Undefined allows any staleness.
   */
  readonly ageMsMax: number | undefined;
  /** The causal dependency of the read, across groups. Undefined for none. */
  readonly after: ReadAfter | undefined;
}

/**
 * The highest revision that the client has seen in any group. A member that has reached it answers at once; otherwise
 * it asks the leader for the group's revision. With `inOneOrder` (sequential consistency) the group must also advance
 * to `revision`, so that no later write gets a revision below that of this read.
 */
export interface ReadAfter {
  readonly revision: Version;
  readonly inOneOrder: boolean;
}

/** Returns true if the request changes no state, so that it is safe to retry on another node. */
export function isRead(request: GroupRequest): boolean {
  return request.type !== 'execute' && request.type !== 'open-session';
}

/** The number of operations that the request counts as against limits. */
export function operationsIn(request: GroupRequest): number {
  if (request.type === 'execute') return request.commands.length;
  return 'query' in request && request.query.type === 'gets' ? request.query.length : 1;
}

export type RequestBody =
  | { readonly type: 'layout' }
  /** Grants `bytes` more credit to the reply stream of request `of`. Has no reply. */
  | { readonly type: 'credit'; readonly of: number; readonly bytes: number }
  /** Ends the reply stream of request `of`. Has no reply. */
  | { readonly type: 'cancel'; readonly of: number }
  /** Asks for the status of the node and its groups, as JSON. */
  | { readonly type: 'status' }
  /** Makes the node verify its files. The reply is its status, in which the pass is pending. */
  | { readonly type: 'scrub' }
  /** Asks for the node's client connections that match. With `disconnect`, the node also closes them. */
  | { readonly type: 'clients'; readonly filter: ClientFilter; readonly disconnect: boolean }
  /** With `forward`, a node that does not lead the group forwards the request instead of replying not-leader. */
  | { readonly type: 'group'; readonly forward: boolean; readonly request: GroupRequest }
  /** Streams one group's keys and values, as of one revision, in pages. The last reply has the type `revision`. */
  | (RoutedRequest & { readonly type: 'export'; readonly group: GroupId })
  /**
   * Opens a cluster snapshot. The node pushes its id, and the snapshot stays open on this connection until the stream
   * ends.
   */
  | {
      readonly type: 'snapshot';
      /** The splits of the layout by which the client will read. The groups are pinned under no other. */
      readonly splits?: number | undefined;
      /** Present if the snapshot is to outlive its connection. @internal */
      readonly resumable?: {
        /** Set by a backup for which the usual write pause was too short. */
        readonly mayPauseLong: boolean;
        /** The open snapshot to move to this connection, instead of taking a new one. */
        readonly resumes: { readonly coordinator: NodeId; readonly id: number } | undefined;
      };
    }
  /**
   * Raises the cluster version to the highest that the node supports. The reply is the layout once that is done, and a
   * refusal until then.
   */
  | { readonly type: 'finalize' }
  /**
   * Starts a change of the cluster. The reply is the layout with the change's moves; with `dryRun`, that layout is not
   * proposed.
   */
  | { readonly type: 'change'; readonly change: ClusterChange; readonly dryRun: boolean }
  /** Streams the changes of a key, a range or a lock. */
  | WatchRequest
  /** Manages tokens. */
  | { readonly type: 'access'; readonly request: AccessRequest }
  /** A join request. `instance` permanently identifies the node's data directory. */
  | {
      readonly type: 'check-in';
      readonly instance: string;
      readonly clusterId: string | undefined;
      readonly address: Address;
      /** The replication protocol that the node expects the cluster to run; undefined accepts any. */
      readonly protocol: string | undefined;
      /** The member that this node replaces, after that member lost its data. */
      readonly replaces: NodeId | undefined;
      /** The node's failure domain. */
      readonly zone?: string | undefined;
      /** Whether self-healing may make the node a member. A former member never volunteers. */
      readonly volunteers?: boolean;
      /**
       * The highest cluster version that an older binary supports. Not encoded: the connection's dialect supplies it.
       */
      readonly clusterVersionMax?: number;
    };

/** The node that served a request, and the request's position in the group's order. */
export interface Served {
  readonly node: NodeId;
  /** The leader's ballot number. */
  readonly ballot: number;
  /** The group's revision when the result was read from its state; 0 if the protocol has no total order. */
  readonly revision: Version;
  /**
   * The staleness bound of a follower read: it observes every write acknowledged this many milliseconds before the
   * request. Absent if unknown.
   */
  readonly ageMs?: number;
}

/** The result of one command, or why it was not executed. A limit refuses a whole request, so no `reason` is sent. */
export type CommandOutcome = CommandResult | ({ readonly type: 'refused' } & Problem);

/**
 * Results for a non-empty prefix of a batch of gets, in order. The reply ends at its size limit; the client requests
 * the rest again.
 */
export interface Values {
  readonly type: 'values';
  readonly found: readonly (Versioned | undefined)[];
}

export type ReadReply = (Answer | Values) & { readonly served: Served } & Followed<
    Answer & { readonly served: Served }
  >;

export function isReadReply(body: ReplyBody): body is ReadReply {
  return body.type === 'values' || isAnswer(body);
}

export type GroupReply =
  | { readonly type: 'session'; readonly session: number; readonly served: Served }
  /** One outcome per command, in request order. */
  | { readonly type: 'results'; readonly results: readonly CommandOutcome[]; readonly served: Served }
  | ReadReply
  /** The reply to a `revision` request; the revision is in `served`. */
  | { readonly type: 'revision'; readonly served: Served }
  /** `leader` is a hint with not-leader, `epoch` the node's layout epoch with wrong-group; 0 for none. */
  | {
      readonly type: 'refused';
      readonly code: ErrorCode;
      readonly message: string;
      /** With too-large and limit-exceeded. */
      readonly reason?: ErrorReason | undefined;
      readonly leader: NodeId;
      readonly epoch: number;
      /** With busy: the minimum delay before a retry, in milliseconds. */
      readonly retryAfterMs?: number;
    };

export type CheckInState =
  /**
   * Bootstrap is in progress: `present` of `wanted` nodes have asked to join. `protocol` is the replication protocol of
   * the data groups; a node that expects another one is not counted.
   */
  | { readonly type: 'forming'; readonly present: number; readonly wanted: number; readonly protocol: string }
  /** The layout includes this node, which persists the layout and starts. */
  | { readonly type: 'member'; readonly layout: Layout }
  /** The cluster is complete without this node. */
  | { readonly type: 'spare'; readonly layout: Layout }
  /** The receiver does not coordinate the bootstrap; send the join request to `address`. */
  | { readonly type: 'elsewhere'; readonly address: Address }
  /** The request may succeed later. */
  | { readonly type: 'not-yet'; readonly reason: string }
  /** The request is rejected permanently. */
  | { readonly type: 'rejected'; readonly reason: string };

export type ReplyBody =
  | GroupReply
  | AccessReply
  | TokenTableReply
  | TokenSetReply
  | TokenMergeReply
  | WatchReply
  /** `layout` is undefined until the cluster is bootstrapped. */
  | { readonly type: 'layout'; readonly layout: Layout | undefined }
  | { readonly type: 'status'; readonly json: string }
  | { readonly type: 'clients'; readonly json: string }
  | { readonly type: 'snapshot'; readonly id: number }
  | {
      readonly type: 'checked-in';
      readonly clusterId: string;
      readonly node: NodeId;
      readonly state: CheckInState;
    };

export interface Request {
  readonly id: number;
  readonly body: RequestBody;
  /**
   * Asks for a stream of replies, and gives its initial credit in bytes. The stream runs until it ends or is cancelled.
   * Without credit there is one reply. Streamed replies count against the credit, never against the connection's
   * backlog, so a slow consumer stalls only its own stream.
   */
  readonly credit?: number;
}

export interface Reply {
  readonly id: number;
  readonly body: ReplyBody;
  /** More replies to the same request follow. */
  readonly more?: boolean;
  /** The credit that a streamed reply consumed. Set by the decoder. */
  readonly bytes?: number;
}

/** The largest staleness bound of a read: one day. */
export const AGE_MS_MAX = 24 * 60 * 60 * 1000;

/** The longest retry delay that a node may ask for. */
export const RETRY_AFTER_MS_MAX = 250;

/** The most credit that a client may grant at once. */
export const CREDIT_BYTES_MAX = 2 * 1024 * 1024;
