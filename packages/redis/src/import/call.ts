/** Calls to the Redis server that an import reads. Stateless. */

/** Sends a command to one database, and resolves with its RESP2 reply. An error reply rejects with a `Refusal`. */
export type Call = <Reply>(command: string, ...words: (string | number)[]) => Promise<Reply>;

/** The bounds on what one call asks for. */
export const PIECE_ELEMENTS_MAX = 1000;
export const PIECE_BYTES = 1024 * 1024;

export class Refusal extends Error {
  /** The first word of the error reply, such as NOPERM. */
  get prefix(): string {
    return this.message.split(' ', 1).join();
  }
}

/** Swallows a refusal and rethrows other errors, for the commands that a hosted server may lack. */
export function unlessRefused(error: unknown): undefined {
  if (!(error instanceof Refusal)) throw error;
}
