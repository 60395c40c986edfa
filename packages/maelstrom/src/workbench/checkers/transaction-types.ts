/** The types that the checkers of transactions share. */
import type { Operation } from '../history.ts';
import type { Step } from './dependency-graph.ts';

/** In a request, the value of a read (`r`) is null. */
export type TxnOperation = readonly [type: string, key: unknown, value: unknown];

/** A transaction that took effect, or may have. */
export interface Transaction {
  readonly operation: Operation;
  readonly operations: readonly TxnOperation[];
  /** Whether the transaction was acknowledged, so that its reads are known. */
  readonly isOk: boolean;
}

/** What can be inferred from the values that were read. */
export interface Versions {
  /** The anomalies that are found without a search for cycles. */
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
