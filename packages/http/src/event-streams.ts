/**
 * Server-sent events: framing, heartbeats and flow control.
 *
 * State: the streams and their shares, their unsent bytes, and the senders that wait for those to fall. Invariants:
 * there are at most `httpEventStreamsMax` streams; a stream has one event in flight; the unsent bytes exceed their
 * budget by at most one event, and the overdraft of the callers below their share.
 */
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import type { Settings } from '@kvorum/common';
import { Holdings } from '@kvorum/common/internal';
import { bytesIfLong, transferMsMax } from './downloads.ts';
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

/** How long a reader of the largest holder may leave an event unread while memory is short. It is then disconnected. */
const SLOW_AFTER_MS = 1000;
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
  readonly #waiters: (() => void)[] = [];
  readonly #shares = new Holdings<Call>();
  readonly #unsent = new Holdings<Call>();
  #lastTurn = Promise.resolve();

  constructor(settings: Settings) {
    this.#settings = settings;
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
        while (!this.#makeRoom(call, bytes)) await new Promise<void>((wake) => this.#waiters.push(wake));
        if (signal.aborted) return;
        if (!response.write(bytesIfLong(formatEvent(build())))) await this.#drain(call);
        account.heldBytes = 0;
        isIdle = true;
      }
    } finally {
      clearInterval(heartbeat);
    }
  }

  /**
   * Returns whether the caller may buffer an event now. A caller below its share may exceed the budget. Beyond its
   * overdraft, the largest holder loses streams.
   */
  #makeRoom({ account: { holder } }: Call, bytes: number): boolean {
    while (this.#unsent.total > this.#settings.limits.httpBufferedBytesMax * this.#unsent.overdraft(holder, bytes)) {
      const [victim] = this.#unsent.yielding(holder, bytes);
      if (victim === undefined) return false;
      this.#evict(victim);
    }
    return true;
  }

  #evict(call: Call): void {
    call.account.onRefused('bytes');
    this.#unsent.delete(call);
    call.response.destroy();
  }

  /** Waits until the reader has caught up or is gone. Disconnects a reader that takes too long. */
  async #drain(call: Call): Promise<void> {
    const { account, response, signal } = call;
    const { httpTransferMsMax } = this.#settings.timings;
    const bytes = response.writableLength;
    const deadlineMs = performance.now() + transferMsMax(bytes, httpTransferMsMax);
    const check = setInterval(
      () => {
        if (performance.now() >= deadlineMs) response.destroy();
        else if (this.#waiters.length > 0 && this.#unsent.yielding(account.holder, 0).size === 0) this.#evict(call);
      },
      Math.min(SLOW_AFTER_MS, httpTransferMsMax),
    );
    this.#unsent.set(call, account.holder, bytes);
    // It rejects if the signal aborts, which also ends the source.
    await once(response, 'drain', { signal }).catch(() => undefined);
    clearInterval(check);
    this.#unsent.delete(call);
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
