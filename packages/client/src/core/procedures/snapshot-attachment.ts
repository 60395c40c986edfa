/**
 * The stream that keeps a cluster snapshot open at its coordinator. A resumable snapshot gets a new stream when its
 * connection is lost. If the coordinator is out of reach, the request goes to another node, which knows whether it has
 * stopped.
 *
 * Invariants: there is at most one stream; it is handed out only after the coordinator has accepted it; a snapshot that
 * has ended is never attached again.
 */
import type { NodeId } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Answer } from '../links/node-link.ts';
import type { SnapshotRequest, SnapshotStream, Streams } from '../routing/streams.ts';
import type { Callback } from '../steps/steps.ts';

/**
 * What became of the latest stream: a node `answered` it, it was `lost`, or the client is `isolated` from all nodes.
 */
export type Contact = 'answered' | 'lost' | 'isolated';

export class SnapshotAttachment {
  /** The node that was asked for the snapshot. */
  coordinator: NodeId = 0;
  /** The coordinator's id of the snapshot; 0 until it is open. */
  id = 0;
  contact: Contact = 'answered';
  isAttached = false;
  /** Why the snapshot has ended. */
  ended: KvorumError | undefined;
  readonly #streams: Streams;
  readonly #request: SnapshotRequest;
  readonly #waiting = new Set<Callback<SnapshotStream>>();
  #stream: SnapshotStream | undefined;
  #stopWatching: (() => void) | undefined;

  constructor(streams: Streams, request: SnapshotRequest) {
    this.#streams = streams;
    this.#request = request;
  }

  get advancedMs(): number | undefined {
    return this.#stream?.advancedMs?.();
  }

  /** Calls back with the stream, after one attempt to open it if need be. Returns the function that stops waiting. */
  attach(done: Callback<SnapshotStream>): () => void {
    if (this.ended !== undefined) done(this.ended);
    else if (this.isAttached) done(this.#stream as SnapshotStream);
    else {
      this.#waiting.add(done);
      if (this.#stream === undefined) this.#open();
    }
    return () => this.#waiting.delete(done);
  }

  release(): void {
    this.ended ??= new KvorumError('snapshot-expired', 'the snapshot was released');
    this.#stream?.cancel();
    this.#notify(this.ended);
  }

  #open(): void {
    const { coordinator, id } = this;
    const resumable = { mayPauseLong: false, resumes: { coordinator, id } };
    const stream = this.#streams.snapshot(
      id === 0 ? this.#request : { type: 'snapshot', resumable },
      (opened) => this.#onOpen(opened),
      (answer) => this.#onEnd(answer),
    );
    if (stream === undefined) return;
    this.#stream = stream;
    this.#stopWatching = stream.watchConnection(this.#streams.ports.timings.sweepMs);
    if (id === 0) this.coordinator = stream.node;
  }

  #onOpen(id: number): void {
    this.id = id;
    this.contact = 'answered';
    this.isAttached = true;
    this.#notify(this.#stream as SnapshotStream);
  }

  #onEnd(answer: Answer): void {
    const error = errorOf(answer);
    if (answer.type === 'reply') this.contact = 'answered';
    else this.contact = this.#stream === undefined ? 'isolated' : 'lost';
    this.#stream = undefined;
    this.isAttached = false;
    const mayResume = this.#request.resumable !== undefined && (error.code === 'unavailable' || error.code === 'busy');
    if (!mayResume) this.ended = answer.type === 'lost' ? connectionLost(error) : error;
    this.#notify(error);
  }

  #notify(outcome: SnapshotStream | KvorumError): void {
    this.#stopWatching?.();
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const done of waiting) done(outcome);
  }
}

export function connectionLost({ detail }: KvorumError): KvorumError {
  const message = `the snapshot has expired because its connection was lost (${detail}); start the read again`;
  return new KvorumError('snapshot-expired', message);
}

/** The error for an answer that is not the expected reply. */
export function errorOf(answer: Answer): KvorumError {
  if (answer.type === 'lost') return new KvorumError('unavailable', answer.reason);
  const { body } = answer;
  if (body.type === 'refused') return new KvorumError(body.code, body.message, { reason: body.reason });
  return new KvorumError('bad-request', `unexpected reply type from the server: ${body.type}`);
}
