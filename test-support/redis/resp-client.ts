/** A Redis client that shows the bytes. Strings hold one byte per character. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect } from 'node:net';

export type Word = string | number;

export function frame(words: readonly Word[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${`${word}`.length}\r\n${word}\r\n`).join('')}`;
}

/** The offset behind the reply that begins at `at`; undefined if it is incomplete. */
export function replyEnd(text: string, at: number): number | undefined {
  const lineEnd = text.indexOf('\r\n', at);
  if (lineEnd < 0) return undefined;
  const [marker, count] = [text[at] ?? '', Number(text.slice(at + 1, lineEnd))];
  let end: number | undefined = lineEnd + 2;
  if ('$='.includes(marker) && count >= 0) return end + count + 2 <= text.length ? end + count + 2 : undefined;
  if (!'*~%>'.includes(marker)) return end;
  for (let left = marker === '%' ? 2 * count : count; left > 0 && end !== undefined; left -= 1)
    end = replyEnd(text, end);
  return end;
}

export class RespClient {
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  #unread = '';
  readonly #waiting: ((reply: string) => void)[] = [];

  constructor(socket: Socket) {
    this.socket = socket.setNoDelay().on('error', () => undefined);
    socket.on('data', (chunk: Buffer) => {
      this.#unread += chunk.toString('latin1');
      this.#deliver();
    });
    this.closed = new Promise((resolve) => socket.once('close', resolve)).then(() => this.#deliver());
  }

  static async open(port: number): Promise<RespClient> {
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    return new RespClient(socket);
  }

  /** Resolves with the reply as it was sent. Calls that are not awaited are pipelined. */
  call(...words: Word[]): Promise<string> {
    this.write(frame(words));
    return this.next();
  }

  /** Sends the commands in one write. */
  pipeline(commands: readonly (readonly Word[])[]): Promise<string[]> {
    this.write(commands.map(frame).join(''));
    return Promise.all(commands.map(() => this.next()));
  }

  write(bytes: string): void {
    this.socket.write(bytes, 'latin1');
  }

  /** The next reply, or `closed`. */
  next(): Promise<string> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#deliver();
    });
  }

  [Symbol.dispose](): void {
    this.socket.destroy();
  }

  #deliver(): void {
    while (this.#waiting.length > 0) {
      const end = replyEnd(this.#unread, 0);
      if (end === undefined && !this.socket.closed) return;
      this.#waiting.shift()?.(end === undefined ? 'closed' : this.#unread.slice(0, end));
      this.#unread = this.#unread.slice(end ?? Infinity);
    }
  }
}
