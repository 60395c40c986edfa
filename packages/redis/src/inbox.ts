/**
 * The commands that a connection has received and not started. A parsed command takes many times the memory of its
 * bytes, so the input is parsed only as far as the connection asks for commands.
 *
 * State: the unparsed chunks, the parser, and the parsed commands. Invariant: no command follows a protocol error.
 */
import { ReplyError } from './resp/reply.ts';
import type { Received } from './resp/request-parser.ts';
import { bytesOf, RequestParser } from './resp/request-parser.ts';

/** About the memory of a chunk, besides its bytes. */
const CHUNK_BYTES = 256;

interface Chunk {
  /** The memory of the chunk, which is freed only as a whole. */
  readonly bytes: number;
  rest: Buffer;
}

export class Inbox {
  readonly parser: RequestParser;
  /** The parsed commands, oldest first. */
  readonly commands: Received[] = [];
  /** The size of the parsed commands and the unparsed chunks, without the command that the parser has partly read. */
  bytes = 0;
  #chunks: Chunk[] = [];

  constructor(requestBytesMax: number) {
    this.parser = new RequestParser((received) => this.#receive(received), requestBytesMax);
  }

  add(chunk: Buffer): void {
    const bytes = CHUNK_BYTES + chunk.length;
    this.#chunks.push({ bytes, rest: chunk });
    this.bytes += bytes;
  }

  /** Parses until `count` commands wait, or the input ends. Returns the error if the input is malformed. */
  parse(count: number): ReplyError | undefined {
    const hasEnough = (): boolean => this.commands.length >= count;
    try {
      while (this.#chunks[0] !== undefined && !hasEnough()) {
        const chunk = this.#chunks[0];
        chunk.rest = this.parser.push(chunk.rest, hasEnough);
        if (chunk.rest.length > 0) break;
        this.#chunks.shift();
        this.bytes -= chunk.bytes;
      }
      return undefined;
    } catch (cause) {
      if (cause instanceof ReplyError) return cause;
      throw cause;
    }
  }

  /** Puts a protocol error in place of the unparsed input. */
  refuse(error: ReplyError): void {
    for (const { bytes } of this.#chunks.splice(0)) this.bytes -= bytes;
    this.#receive(error);
  }

  /** Removes the oldest commands. */
  remove(count: number): void {
    for (const received of this.commands.splice(0, count)) this.bytes -= bytesOf(received);
  }

  clear(): void {
    this.#chunks = [];
    this.commands.length = 0;
    this.bytes = 0;
  }

  #receive(received: Received): void {
    this.commands.push(received);
    this.bytes += bytesOf(received);
  }
}
