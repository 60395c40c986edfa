/**
 * Replies, independent of the protocol version.
 *
 * Throughout this package, bytes are strings with one character per byte (Latin-1). They serve as keys of maps, compare
 * in byte order, and pass to a worker thread without further encoding.
 */

/** A string is a bulk string, and a number is an integer. */
export type Reply = null | boolean | number | bigint | string | Reply[] | TypedReply;

type TypedReply =
  | { readonly type: 'status' | 'error' | 'verbatim' | 'big-number'; readonly text: string }
  /** `text` replaces the usual 17 significant digits. */
  | { readonly type: 'double'; readonly value: number; readonly text?: string }
  /**
   * An aggregate of RESP3. In a map and in a list of pairs, two consecutive items belong together. RESP2 has all four
   * as flat arrays.
   */
  | { readonly type: 'map' | 'pairs' | 'set' | 'push'; readonly items: Reply[] }
  /** A map that RESP2 has as an array of pairs. */
  | { readonly type: 'paired-map'; readonly items: Reply[] }
  | { readonly type: 'no-array' };

export const status = (text: string): Reply => ({ type: 'status', text });
export const double = (value: number): Reply => ({ type: 'double', value });
export const map = (items: Reply[]): Reply => ({ type: 'map', items });
/** `text` begins with the error's code, such as `ERR`. */
export const error = (text: string): Reply => ({ type: 'error', text });

export const OK = status('OK');
export const NO_ARRAY: Reply = { type: 'no-array' };

/** Ends a command with an error reply. The command has changed nothing. */
export class ReplyError extends Error {}

export function fail(text: string): never {
  throw new ReplyError(text);
}

/** Returns a bad option or subcommand as Redis repeats it in an error: up to its first NUL byte. */
export function echoed(word: string): string {
  return word.split('\0', 1)[0] as string;
}

export const syntaxError = (): never => fail('ERR syntax error');
export const arityError = (name: string): never => fail(`ERR wrong number of arguments for '${name}' command`);

/** Returns the reply of `run`, or the error reply that it throws. */
export function replyOf(run: () => Reply): Reply {
  try {
    return run();
  } catch (cause) {
    if (cause instanceof ReplyError) return error(cause.message);
    throw cause;
  }
}

export function toBytes(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

export function fromBytes(bytes: Uint8Array): string {
  return (bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)).toString(
    'latin1',
  );
}
