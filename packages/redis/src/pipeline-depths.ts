/**
 * Bounds the commands that the connections of a gateway have parsed and not answered. Each connection may take a
 * fraction of what the others leave, so the depths of busy connections become equal, and a newcomer always gets some.
 *
 * State: the number of such commands, by connection.
 */

/** The most commands of one connection. */
export const DEPTH_MAX = 512;
/** What a connection gets at any load. The limit on connections bounds the total. */
const DEPTH_MIN = 16;
/** About the memory of a command while it runs, besides its arguments and what it reads. */
const COMMAND_BYTES = 1024;
const FREE_SHARE = 1 / 4;

export class PipelineDepths {
  readonly #totalMax: number;
  readonly #depths = new Map<object, number>();
  #total = 0;

  constructor(bytesMax: number) {
    this.#totalMax = bytesMax / COMMAND_BYTES;
  }

  /** How many commands the connection may have now. */
  allowedFor(connection: object): number {
    const free = this.#totalMax - this.#total + (this.#depths.get(connection) ?? 0);
    return Math.max(DEPTH_MIN, Math.min(Math.floor(FREE_SHARE * free), DEPTH_MAX));
  }

  record(connection: object, depth: number): void {
    this.#total += depth - (this.#depths.get(connection) ?? 0);
    this.#depths.set(connection, depth);
  }

  remove(connection: object): void {
    this.#total -= this.#depths.get(connection) ?? 0;
    this.#depths.delete(connection);
  }
}
