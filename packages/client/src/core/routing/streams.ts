/**
 * Opens credit-based reply streams. One kind is the export of a group, and the other keeps a cluster snapshot open.
 *
 * State: for each group, the link of its last unfinished export. Invariants: a stream reads from one member; after an
 * export has failed, the next one prefers another member; a completed export, and each read of a cluster snapshot,
 * counts as a read of its revision.
 */
import type { CancelTimer, ErrorCode, GroupId, GroupRequest, NodeId, RequestBody, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import type { Channels } from './channels.ts';
import type { GroupChannel } from '../state/group-channel.ts';
import type { Answer, NodeLink, OnPushed, ReplyStream } from '../links/node-link.ts';
import type { PageBacklog } from './page-backlog.ts';
import { isPage } from './page-backlog.ts';
import type { ClientPorts } from './client-ports.ts';
import type { Routes, Target } from './routes.ts';

const ENDED_STREAM: ReplyStream = { grant: () => undefined, cancel: () => undefined };

export type SnapshotRequest = Extract<RequestBody, { type: 'snapshot' }>;

export interface SnapshotStream extends ReplyStream {
  readonly node: NodeId;
  /** Sends a read over the stream's connection. Returns the function that cancels it. */
  read(request: GroupRequest, done: (answer: Answer) => void): () => void;
  /** Until it is cancelled, closes the connection if the node falls silent. The first check is after `graceMs`. */
  watchConnection(graceMs: number): CancelTimer;
}

/** Covers the one reply that is pushed. */
const SNAPSHOT_CREDIT_BYTES = 64;
/**
 * Clients prefer one coordinator, the leader of this group: their snapshots share barriers, and a sick node does not
 * lead.
 */
export const COORDINATING_GROUP = 1;

export class Streams {
  readonly ports: ClientPorts;
  readonly pages: PageBacklog;
  readonly #routes: Routes;
  readonly #channels: Channels;
  readonly #unfinishedExports = new Map<GroupId, NodeLink>();
  /** Selects the coordinator while the leader of `COORDINATING_GROUP` is unknown, or has failed as one. */
  #failedCoordinators = 0;
  #failedLeader: NodeId = 0;
  #closed = false;

  constructor(ports: ClientPorts, routes: Routes, channels: Channels, pages: PageBacklog) {
    this.pages = pages;
    this.ports = ports;
    this.#routes = routes;
    this.#channels = channels;
  }

  export(
    address: GroupAddress,
    credit: number,
    onPage: OnPushed,
    done: (answer: Answer) => void,
    member?: NodeId,
  ): ReplyStream {
    const { group } = address;
    const refused = this.#refusal();
    if (refused !== undefined) {
      done(refused);
      return ENDED_STREAM;
    }
    const channel = this.#channels.of(group);
    const target = member === undefined ? this.#chooseMember(channel) : this.#routes.reader(member);
    if (target instanceof KvorumError) {
      done({ type: 'lost', sent: false, reason: target.message });
      return ENDED_STREAM;
    }
    this.#unfinishedExports.set(group, target.link);
    return target.link.openStream({ type: 'export', ...address }, credit, onPage, (answer) => {
      if (answer.type === 'reply' && answer.body.type === 'revision') {
        this.#unfinishedExports.delete(group);
        this.#noteRead(channel, answer.body.served.revision);
      }
      this.#refreshIfMisrouted(answer);
      done(withoutDenial(answer));
    });
  }

  /**
   * Asks one node for a cluster snapshot. `done` gets the end of the stream. Returns undefined if `done` has already
   * been called.
   */
  snapshot(
    request: SnapshotRequest,
    onOpen: (id: number) => void,
    done: (answer: Answer) => void,
  ): SnapshotStream | undefined {
    const refused = this.#refusal();
    if (refused !== undefined) {
      done(refused);
      return undefined;
    }
    const { leader } = this.#channels.of(COORDINATING_GROUP);
    const preferred = request.resumable?.resumes?.coordinator ?? (leader === this.#failedLeader ? 0 : leader);
    const target = this.#routes.target({
      group: COORDINATING_GROUP,
      leader: preferred,
      rotation: this.#failedCoordinators,
    });
    if (target instanceof KvorumError) {
      done({ type: 'lost', sent: false, reason: target.message });
      return undefined;
    }
    const { link, node } = target;
    const onPushed: OnPushed = (body) => body.type === 'snapshot' && onOpen(body.id);
    const stream = link.openStream(request, SNAPSHOT_CREDIT_BYTES, onPushed, (answer) => {
      this.#refreshIfMisrouted(answer);
      done(this.#closed ? refusal('closed', 'the client is closed') : withoutDenial(answer));
    });
    return {
      ...stream,
      node,
      read: (request, onAnswer) => {
        const pending = link.request({ type: 'group', forward: true, request }, (answer) => {
          if (answer.type === 'reply' && 'served' in answer.body)
            this.#noteRead(this.#channels.of(request.group), answer.body.served.revision);
          if (answer.type === 'reply' && isPage(answer.body.type)) this.pages.onPage(node);
          onAnswer(answer);
        });
        return () => pending.cancel();
      },
      watchConnection: (graceMs) => {
        const { clock } = this.ports;
        const check = (): void => {
          this.#routes.checkConnection(node);
          cancel = clock.setTimer(link.patienceMs, check);
        };
        let cancel = clock.setTimer(graceMs, check);
        return () => cancel();
      },
    };
  }

  /** Moves on to another coordinator, because this one may have bad links. */
  onCoordinatorFailed(node: NodeId): void {
    this.#failedCoordinators += 1;
    if (node === this.#channels.of(COORDINATING_GROUP).leader) this.#failedLeader = node;
  }

  /** Refuses new streams. Open streams end with their links. */
  close(): void {
    this.#closed = true;
  }

  #refusal(): Answer | undefined {
    if (this.#closed) return refusal('closed', 'the client is closed');
    const { denial } = this.#routes;
    const { clock, timings } = this.ports;
    const isDenied = denial !== undefined && clock.monotonicMs() - denial.sinceMs < timings.probeAfterMs;
    return isDenied ? refusal('unauthenticated', denial.message) : undefined;
  }

  #refreshIfMisrouted(answer: Answer): void {
    if (answer.type === 'reply' && answer.body.type === 'refused' && answer.body.code === 'wrong-group')
      this.#routes.refresh();
  }

  #noteRead(channel: GroupChannel, revision: Version): void {
    channel.noteRevision(revision);
    this.#channels.advanceTo(channel.seen);
  }

  #chooseMember(channel: GroupChannel): Target | KvorumError {
    const previous = this.#unfinishedExports.get(channel.group);
    const other = previous && this.#routes.otherReaderOf(channel, previous);
    return other ?? this.#routes.readerOf(channel, this.ports.clock.monotonicMs());
  }
}

function refusal(code: ErrorCode, message: string): Answer {
  return { type: 'reply', body: { type: 'refused', code, message, leader: 0, epoch: 0 } };
}

/** Turns `unauthenticated` into a lost request, because one node's refusal is not final: see denial.ts. */
function withoutDenial(answer: Answer): Answer {
  const isDenial = answer.type === 'reply' && answer.body.type === 'refused' && answer.body.code === 'unauthenticated';
  return isDenial ? { type: 'lost', sent: true, reason: answer.body.message } : answer;
}
