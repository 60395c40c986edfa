/** Reads a stream of JSON lines, one message at a time. */
import type { Readable } from 'node:stream';

/** Bounds what a stranger on a reused port can make this process keep. */
const TEXT_LENGTH_MAX = 64 * 1024;

export class Messages {
  #text = '';
  #isClosed = false;
  #onChange: (() => void) | undefined;

  constructor(stream: Readable) {
    stream.setEncoding('utf8');
    stream.on('data', (chunk: string) => {
      this.#text += chunk;
      if (this.#text.length > TEXT_LENGTH_MAX) stream.destroy();
      this.#onChange?.();
    });
    stream.on('error', () => stream.destroy());
    stream.on('close', () => {
      this.#isClosed = true;
      this.#onChange?.();
    });
  }

  /** Resolves with undefined once the stream has closed, and for a line that is not JSON. Calls must not overlap. */
  async next<Message>(): Promise<Message | undefined> {
    while (!this.#text.includes('\n')) {
      if (this.#isClosed) return undefined;
      await new Promise<void>((resolve) => (this.#onChange = resolve));
    }
    const end = this.#text.indexOf('\n');
    const line = this.#text.slice(0, end);
    this.#text = this.#text.slice(end + 1);
    try {
      return (JSON.parse(line) as Message | null) ?? undefined;
    } catch {
      return undefined;
    }
  }
}
