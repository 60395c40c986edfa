/** A client connection that speaks the watch protocol, and checks its invariants in every part. */
import type { Change, GroupId, ReplyBody, RequestBody, Version, WatchEnd, WatchTarget } from '@kvorum/common';
import { decodeChanges, decodeReplies, encodeRequests, keysWith } from '@kvorum/common';
import { FakeConnection } from '@kvorum/testing';
import { b, text } from '@kvorum/test-support/core/values';

export const CREDIT = 1024 * 1024;

export const prefix = (start: string): WatchTarget => ({ type: 'range', ...keysWith(b(start)) });
export const key = (name: string): WatchTarget => ({ type: 'key', key: b(name) });

/** What a watch has received of one group. */
export interface Received {
  /** The `from` of the first part. */
  start: Version | undefined;
  cursor: Version | undefined;
  ageMs: number | undefined;
  end: WatchEnd | undefined;
  readonly changes: Change[];
}

export class Stream {
  readonly id: number;
  readonly target: WatchTarget;
  readonly groups = new Map<GroupId, Received>();
  refusal: Extract<ReplyBody, { type: 'refused' }> | undefined;
  isOver = false;
  /** The credit that it has consumed. */
  bytes = 0;

  constructor(id: number, target: WatchTarget, from: Readonly<Record<GroupId, Version | undefined>>) {
    this.id = id;
    this.target = target;
    for (const [group, cursor] of Object.entries(from))
      this.groups.set(Number(group), { start: undefined, cursor, ageMs: undefined, end: undefined, changes: [] });
  }

  of(group: GroupId = 1): Received {
    const received = this.groups.get(group);
    if (received === undefined) throw new Error(`group ${group} is not watched`);
    return received;
  }

  /** The keys of the changes in group 1. */
  get keys(): string[] {
    return this.of().changes.map((change) => text(change.key));
  }

  receive(body: ReplyBody, isLast: boolean): void {
    if (this.isOver) throw new Error('a reply after the last one');
    this.isOver = isLast;
    if (body.type === 'refused') this.refusal = body;
    if (body.type !== 'watched') return;
    for (const part of body.parts) {
      const received = this.of(part.group);
      if (received.end !== undefined) throw new Error('a part after the end');
      if (part.type === 'ended') {
        received.end = part.end;
        continue;
      }
      if (part.from !== (received.cursor ?? part.from)) throw new Error(`from ${part.from} after ${received.cursor}`);
      received.start ??= part.from;
      received.cursor = part.to;
      received.ageMs = part.ageMs;
      received.changes.push(...decodeChanges(part.changes));
    }
    if (isLast !== [...this.groups.values()].every(({ end }) => end !== undefined))
      throw new Error('a stream ends with its last group');
  }
}

export class WireClient extends FakeConnection {
  /** Replies to other requests than watches. */
  readonly replies: ReplyBody[] = [];
  /** While set, what is sent stays in the backlog. */
  isStalled = false;
  readonly #streams = new Map<number, Stream>();
  readonly #submit: (frame: Uint8Array) => void;
  #lastId = 0;

  /** `open` connects to the server, and returns the function that delivers a frame there. */
  constructor(open: (connection: WireClient) => (frame: Uint8Array) => void) {
    super();
    this.#submit = open(this);
  }

  override send(frame: Uint8Array): void {
    if (this.isStalled) this.backlog += frame.length;
    for (const { id, body, more, bytes = 0 } of decodeReplies(frame)) {
      const stream = this.#streams.get(id);
      if (stream === undefined) this.replies.push(body);
      else {
        stream.bytes += bytes;
        stream.receive(body, more !== true);
      }
    }
  }

  drain(): void {
    this.isStalled = false;
    this.backlog = 0;
  }

  request(body: RequestBody, credit = 0): void {
    this.#lastId += 1;
    this.#submit(encodeRequests([{ id: this.#lastId, body, credit }]));
  }

  watch(
    target: WatchTarget,
    from: Readonly<Record<GroupId, Version | undefined>>,
    credit = CREDIT,
    splits = 0,
  ): Stream {
    const stream = new Stream(this.#lastId + 1, target, from);
    this.#streams.set(stream.id, stream);
    const groups = [...stream.groups].map(([group, { cursor }]) => ({ group, from: cursor }));
    this.request({ type: 'watch', target, groups, splits }, credit);
    return stream;
  }

  grant(stream: Stream, bytes = CREDIT): void {
    this.request({ type: 'credit', of: stream.id, bytes });
  }

  cancel(stream: Stream): void {
    this.request({ type: 'cancel', of: stream.id });
  }
}
