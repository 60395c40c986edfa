/**
 * Measures the bytes that nodes send to each other and to services. Maelstrom parses every message, so a node that
 * floods it delays the replies to its own clients. The workbench's network has no such cost, and compares the peak with
 * a limit instead.
 */
import type { Message } from '../node/message.ts';

/** The bytes that one node sent to one destination in one second of the run. */
export interface Burst {
  readonly src: string;
  readonly dest: string;
  readonly startMs: number;
  readonly bytes: number;
}

export interface Traffic {
  readonly bytes: number;
  /** The largest burst; undefined if nothing was sent. */
  readonly peak: Burst | undefined;
}

const WINDOW_MS = 1000;
export const MEGABYTE = 1e6;

export class TrafficMeter {
  #bytes = 0;
  #peak: Burst | undefined;
  /** By link. A window opens with the first message after the previous window has closed. */
  readonly #windows = new Map<string, Burst>();

  get traffic(): Traffic {
    return { bytes: this.#bytes, peak: this.#peak };
  }

  count(message: Message, sentMs: number): void {
    const { src, dest } = message;
    const bytes = Buffer.byteLength(JSON.stringify(message));
    const link = `${src} ${dest}`;
    const open = this.#windows.get(link);
    const burst =
      open !== undefined && sentMs - open.startMs < WINDOW_MS
        ? { ...open, bytes: open.bytes + bytes }
        : { src, dest, startMs: sentMs, bytes };
    this.#windows.set(link, burst);
    this.#bytes += bytes;
    if (burst.bytes > (this.#peak?.bytes ?? 0)) this.#peak = burst;
  }
}

/** Reports a peak above `linkBytesMax`. */
export function checkTraffic({ peak }: Traffic, linkBytesMax: number): readonly string[] {
  if (peak === undefined || peak.bytes <= linkBytesMax) return [];
  const { src, dest, startMs, bytes } = peak;
  return [
    `flood: ${src} sent ${(bytes / MEGABYTE).toFixed(1)} MB to ${dest} in the second from ${(startMs / 1000).toFixed(3)} s, ` +
      `and the limit is ${linkBytesMax / MEGABYTE} MB; batch messages and bound resending, or raise --max-link-traffic`,
  ];
}
