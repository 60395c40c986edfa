/** The types that the checkers of transactions share. */
import type { Operation } from '../history.ts';
import type { Step } from './dependency-graph.ts';

/** `r` has null for the value until it was read. */
export type TxnOperation = readonly [type: string, key: unknown, value: unknown];

/** One that took effect, or may have. */
export interface Transaction {
  readonly operation: Operation;
  readonly operations: readonly TxnOperation[];
  /** Whether its reads are known. */
  readonly isOk: boolean;
}

/** What the values that were read tell. */
export interface Versions {
  /** Anomalies that need no cycle, by their names. */
  readonly anomalies: readonly { readonly name: AnomalyName; readonly text: string }[];
  readonly dependencies: readonly Step[];
}

export type AnomalyName =
  /** A value was read that nobody wrote. */
  | 'unwritten'
  | 'duplicate-elements'
  | 'cyclic-versions'
  | 'G1a'
  | 'G1b'
  | 'incompatible-order'
  | 'future-read'
  | 'internal'
  | 'lost-update';
