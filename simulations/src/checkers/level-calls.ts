/** The recorded reads and writes that the checkers of read levels examine. */

/** Times are of one clock for all clients, in milliseconds. `group` is that of the key. */
interface LevelCall {
  readonly client: number;
  readonly group: number;
  readonly key: string;
  readonly invokedMs: number;
  /** Infinity for a write whose outcome is not known. */
  readonly returnedMs: number;
  /** Of the write, or of what was read: 0 for an absent key. Undefined where the outcome is not known. */
  readonly version: number | undefined;
  /** What was written or read; undefined: the key was deleted, or absent. */
  readonly value: string | undefined;
}

export interface LevelWrite extends LevelCall {
  readonly kind: 'write';
}

export interface LevelRead extends LevelCall {
  readonly kind: 'read';
  readonly version: number;
  readonly level: 'linearizable' | 'bounded' | 'sequential' | 'causal' | 'session' | 'eventual';
  /** Of the group, when the member answered. */
  readonly revision: number;
  /** What a bounded read may lack, milliseconds. */
  readonly ageMsMax: number;
  /** What its answer said that it may lack, milliseconds. */
  readonly toldAgeMs?: number | undefined;
}
