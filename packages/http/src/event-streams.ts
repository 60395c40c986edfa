/**
 * Server-sent events: framing, heartbeats and flow control.
 *
 * State: the streams and their shares, and their unsent events. Invariants: there are at most `httpEventStreamsMax`
 * streams; a stream has one event in flight.
 */
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { backgroundClock } from '@kvorum/client/internal';
import type { Settings } from '@kvorum/common';
import type { BufferPool } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';
import type { Unread } from './downloads.ts';
import { bytesIfLong, unreadPool } from './downloads.ts';
import { HttpError } from './errors.ts';
import { commonHeaders } from './reply.ts';
import type { Call } from './route.ts';

export interface ServerEvent {
  /** `type` and `id` must not contain line breaks. */
  readonly type: string;
  readonly id?: string;
  readonly data: object;
}

export interface PendingEvent {
  /** The size of its value. */
  readonly bytes?: number;
  readonly build: () => ServerEvent;
}

export interface EventSource {
  readonly events: AsyncIterable<PendingEvent>;
  /** The id from which a reader resumes if it has seen all events so far. */
  idleId(): string;
}

/**
 * The size from which an event is large. All streams together build one such event per turn of the event loop. Long
 * turns would delay the WAL, which needs several.
 */
const LARGE_EVENT_BYTES = 64 * 1024;
/** JSON escapes CR and LF. Some line readers, such as Python's `splitlines`, also break at these. */
const UNICODE_LINE_BREAKS = /[\u0085\u2028\u2029]/g;
const HEADERS = { ...commonHeaders, 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' };

export function formatEvent({ type, id, data }: ServerEvent): string {
  const line = JSON.stringify(data).replaceAll(
    UNICODE_LINE_BREAKS,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  // The id comes last, so that a reader that is cut off has not seen the id of an incomplete event.
  return `event: ${type}\ndata: ${line}\n${id === undefined ? '' : `id: ${id}\n`}\n`;
}

export class EventStreams {
  readonly #settings: Settings;
  readonly #shares = new Holdings<Call>();
  readonly #unsent: BufferPool<Unread>;
  #lastTurn = Promise.resolve();

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#unsent = unreadPool(settings, {
      // Another client's backlog must not end the streams of a client on a slow link.
      spares: ({ account }, cause) => cause === 'stalled' && this.#unsent.isBelowShare(account.holder),
      // The largest holder's next events wait, so its backlog shrinks without the loss of a stream.
      overdrawsFirst: true,
    });
  }

  /**
   * Streams the source that `open` returns, until it ends. The source must end when the call's signal aborts. Nothing
   * is sent before `open` has succeeded, so its errors are ordinary replies. An event is built only when there is
   * memory for it.
   */
  async serve(call: Call, open: () => Promise<EventSource>): Promise<void> {
    const { account, request, response } = call;
    if (this.#shares.total >= this.#settings.limits.httpEventStreamsMax) this.#displaceFor(call);
    this.#shares.set(call, account.holder);
    account.watches += 1;
    // A watch that is starting already buffers values, whose size is unknown here.
    account.heldBytes = this.#settings.limits.valueBytesMax;
    try {
      const source = await open();
      response.writeHead(200, HEADERS);
      if (request.method !== 'HEAD') await this.#pump(source, call);
      // A reader that has stalled would never take the end.
      if (response.writableNeedDrain) response.destroy();
      else response.end();
    } finally {
      this.#shares.delete(call);
      account.watches -= 1;
      account.heldBytes = 0;
    }
  }

  /** Ends the oldest stream of the largest holder, or throws if the caller has its share. */
  #displaceFor(call: Call): void {
    const [victim] = this.#shares.yielding(call.account.holder);
    (victim ?? call).account.onRefused('watches');
    if (victim === undefined)
      throw new HttpError(
        503,
        'busy',
        `this node has its limit of ${this.#shares.total} event streams; use another node`,
      );
    this.#shares.delete(victim);
    victim.response.destroy();
  }

  async #pump(source: EventSource, call: Call): Promise<void> {
    const { account, response, signal } = call;
    let isIdle = false;
    const heartbeat = setInterval(() => {
      if (!isIdle) return;
      if (response.writableNeedDrain) response.destroy();
      else response.write(`: heartbeat\nid: ${source.idleId()}\n\n`);
    }, this.#settings.timings.httpHeartbeatMs);
    try {
      for await (const { bytes = 0, build } of source.events) {
        isIdle = false;
        account.heldBytes = Math.max(bytes, account.heldBytes);
        if (bytes >= LARGE_EVENT_BYTES) await (this.#lastTurn = this.#lastTurn.then(() => setImmediate()));
        while (!signal.aborted && !this.#unsent.makeRoom(account.holder, bytes))
          await new Promise<void>((wake) => this.#unsent.wait(wake));
        if (signal.aborted) return;
        if (!response.write(bytesIfLong(formatEvent(build())))) await this.#drain(call);
        account.heldBytes = 0;
        isIdle = true;
      }
    } finally {
      clearInterval(heartbeat);
    }
  }

  /** Waits until the reader has caught up or is gone. */
  async #drain({ account, response, signal }: Call): Promise<void> {
    const unread = { account, response, progressMs: backgroundClock.monotonicMs() };
    this.#unsent.hold(unread, response.writableLength);
    // It rejects if the signal aborts, which also ends the source.
    await once(response, 'drain', { signal }).catch(() => undefined);
    this.#unsent.hold(unread, 0);
  }
}
