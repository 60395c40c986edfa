/**
 * Reports the bytes of a TLS record that has arrived in part. TLS delivers a record only when it is complete, and its
 * 16 KiB take half a second at 256 kbit/s, which is longer than a heartbeat round. Node.js has no event for those
 * bytes, so their counter is polled.
 *
 * State: the streams, with their counters at the last poll. Invariant: one timer runs while a TLS stream is open, and
 * none otherwise.
 */
import type { CancelTimer, Clock } from '../ports.ts';

/**
 * The poll interval for client connections: well below an attempt timeout, and cheap for thousands of connections.
 *
 * @internal
 */
export const CLIENT_RECORD_POLL_MS = 200;

/** The part of a `net.Socket` or `tls.TLSSocket` that is polled. @internal */
export interface CountingStream {
  /** Counts plaintext. */
  readonly bytesRead: number;
  once(event: 'close', listener: () => void): unknown;
}

/** The TCP handle under a TLS socket has no public accessor. A plaintext socket has no parent. */
interface TlsInternals {
  readonly _handle?: { readonly _parent?: { readonly bytesRead?: number } | null } | null;
}

interface Polled {
  wireBytes: number;
  plainBytes: number;
  readonly onBytes: () => void;
}

/** @internal */
export class PartialRecords {
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #intervalMs: number;
  readonly #streams = new Map<CountingStream, Polled>();
  #cancelTimer: CancelTimer | undefined;

  constructor(clock: Pick<Clock, 'setTimer'>, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /**
   * Until the stream closes, calls `onBytes` after each interval in which it received bytes and delivered none. Ignores
   * plaintext.
   */
  watch(stream: CountingStream, onBytes: () => void): void {
    const wireBytes = wireBytesOf(stream);
    if (wireBytes === undefined) return;
    this.#streams.set(stream, { wireBytes, plainBytes: stream.bytesRead, onBytes });
    this.#cancelTimer ??= this.#clock.setTimer(this.#intervalMs, this.#poll);
    stream.once('close', () => {
      this.#streams.delete(stream);
      if (this.#streams.size > 0) return;
      this.#cancelTimer?.();
      this.#cancelTimer = undefined;
    });
  }

  readonly #poll = (): void => {
    this.#cancelTimer = this.#clock.setTimer(this.#intervalMs, this.#poll);
    for (const [stream, polled] of this.#streams) {
      const wireBytes = wireBytesOf(stream) ?? polled.wireBytes;
      if (wireBytes === polled.wireBytes) continue;
      const isWithheld = stream.bytesRead === polled.plainBytes;
      polled.wireBytes = wireBytes;
      polled.plainBytes = stream.bytesRead;
      if (isWithheld) polled.onBytes();
    }
  };
}

function wireBytesOf(stream: CountingStream): number | undefined {
  return (stream as TlsInternals)._handle?._parent?.bytesRead;
}
