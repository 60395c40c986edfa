/**
 * A TCP proxy with the latency and bandwidth of a long link. It buffers without limit, so senders feel no backpressure,
 * which is the worst case for them.
 */
import type { Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import { HOST } from './platform.ts';

const PACKET_BYTES = 1400;

export interface LinkQuality {
  /** Of each direction of each connection. */
  bytesPerSecond: number;
  roundTripMs: number;
}

export class ThrottlingProxy {
  /** A change applies to the bytes that arrive after it. */
  readonly quality: LinkQuality = { bytesPerSecond: Infinity, roundTripMs: 0 };
  /** The bytes that were sent into it, in both directions. */
  bytes = 0;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true });

  async listen(port: number, targetPort: number): Promise<void> {
    this.#server.on('connection', (near) => {
      const far = connect({ port: targetPort, host: HOST, noDelay: true });
      // The TCP handshake takes one round trip.
      const openMs = performance.now() + this.quality.roundTripMs;
      this.#carry(near, far, openMs);
      this.#carry(far, near, openMs);
    });
    await new Promise<void>((resolve) => this.#server.listen(port, HOST, resolve));
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #carry(from: Socket, to: Socket, openMs: number): void {
    /** No packet stands for the end of the stream. */
    const queue: { readonly packet: Buffer | undefined; readonly dueMs: number }[] = [];
    let busyUntilMs = openMs;
    const deliver = (): void => {
      while (queue[0] !== undefined && queue[0].dueMs <= performance.now()) {
        const packet = queue.shift()?.packet;
        if (packet === undefined) to.end();
        else to.write(packet);
      }
      if (queue[0] !== undefined && !to.destroyed) setTimeout(deliver, queue[0].dueMs - performance.now()).unref();
    };
    const enqueue = (packet: Buffer | undefined): void => {
      const { bytesPerSecond, roundTripMs } = this.quality;
      busyUntilMs = Math.max(busyUntilMs, performance.now()) + (1000 * (packet?.length ?? 0)) / bytesPerSecond;
      if (queue.push({ packet, dueMs: busyUntilMs + roundTripMs / 2 }) === 1) deliver();
    };
    this.#sockets.add(from);
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      enqueue(undefined);
    });
    from.on('data', (chunk: Buffer) => {
      this.bytes += chunk.length;
      const step = this.quality.bytesPerSecond === Infinity ? chunk.length : PACKET_BYTES;
      for (let at = 0; at < chunk.length; at += step) enqueue(chunk.subarray(at, at + step));
    });
  }
}
