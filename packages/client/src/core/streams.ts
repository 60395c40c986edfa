/**
 * Opens credit-based reply streams. The only kind is the export of a group, which backup and verify read.
 *
 * State: for each group, the link of its last unfinished export. Invariants: a stream reads from one member; after an export has failed,
 * the next one prefers another member; a completed export counts as a read of its revision.
 */
import type { ErrorCode, GroupId, NodeId } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Channels } from './channels.ts';
import type { GroupChannel } from './group-channel.ts';
import type { Answer, NodeLink, OnPushed, ReplyStream } from './node-link.ts';
import type { ClientPorts, Routes, Target } from './routes.ts';

const ENDED_STREAM: ReplyStream = { grant: () => undefined, cancel: () => undefined };

export class Streams {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #channels: Channels;
  readonly #unfinishedExports = new Map<GroupId, NodeLink>();
  #closed = false;

  constructor(ports: ClientPorts, routes: Routes, channels: Channels) {
    this.#ports = ports;
    this.#routes = routes;
    this.#channels = channels;
  }

  export(
    group: GroupId,
    credit: number,
    onPage: OnPushed,
    done: (answer: Answer) => void,
    member?: NodeId,
  ): ReplyStream {
    const refuse = (code: ErrorCode, message: string): ReplyStream => {
      done({ type: 'reply', body: { type: 'refused', code, message, leader: 0, epoch: 0 } });
      return ENDED_STREAM;
    };
    if (this.#closed) return refuse('closed', 'the client is closed');
    const { denial } = this.#routes;
    const { clock, timings } = this.#ports;
    if (denial !== undefined && clock.monotonicMs() - denial.sinceMs < timings.probeAfterMs)
      return refuse('unauthenticated', denial.message);
    const channel = this.#channels.of(group);
    const target = member === undefined ? this.#chooseMember(channel) : this.#routes.reader(member);
    if (target instanceof KvorumError) {
      done({ type: 'lost', sent: false, reason: target.message });
      return ENDED_STREAM;
    }
    this.#unfinishedExports.set(group, target.link);
    return target.link.openStream({ type: 'export', group }, credit, onPage, (answer) => {
      if (answer.type === 'reply' && answer.body.type === 'revision') {
        this.#unfinishedExports.delete(group);
        channel.noteRevision(answer.body.served.revision);
        this.#channels.advanceTo(channel.seen);
      }
      // One node's word is not final: see denial.ts.
      if (answer.type === 'reply' && answer.body.type === 'refused' && answer.body.code === 'unauthenticated')
        done({ type: 'lost', sent: true, reason: answer.body.message });
      else done(answer);
    });
  }

  /** Refuses new streams. Open streams end with their links. */
  close(): void {
    this.#closed = true;
  }

  #chooseMember(channel: GroupChannel): Target | KvorumError {
    const previous = this.#unfinishedExports.get(channel.group);
    const other = previous && this.#routes.otherReaderOf(channel, previous);
    return other ?? this.#routes.readerOf(channel, this.#ports.clock.monotonicMs());
  }
}
