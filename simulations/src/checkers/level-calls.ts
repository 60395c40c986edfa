/** The recorded reads and writes that the checkers of read levels examine. */

/** Times are in milliseconds, on one clock for all clients. `group` is the key's group. */
interface LevelCall {
  readonly client: number;
  readonly group: number;
  readonly key: string;
  readonly invokedMs: number;
  /** Infinity for a write whose outcome is not known. */
  readonly returnedMs: number;
  /** The version that was written or read; 0 for an absent key. Undefined if the outcome is unknown. */
  readonly version: number | undefined;
  /** The value that was written or read. Undefined for a delete or an absent key. */
  readonly value: string | undefined;
}

export interface LevelWrite extends LevelCall {
  readonly kind: 'write';
}

export interface LevelRead extends LevelCall {
  readonly kind: 'read';
  readonly version: number;
  readonly level: 'linearizable' | 'bounded' | 'sequential' | 'causal' | 'session' | 'eventual';
  /** The group's revision at the member that answered. */
  readonly revision: number;
  /** The staleness that a bounded read allows, in milliseconds. */
  readonly ageMsMax: number;
  /** The bound on staleness that the reply stated, in milliseconds. */
  readonly toldAgeMs?: number | undefined;
}
