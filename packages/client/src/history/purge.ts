/** The options and results of `cluster.purgeHistory`. */
import type { NodeId } from '@kvorum/common';
import type { Bytes } from '../calls/key-value.ts';
import type { ClusterOptions } from '../cluster/cluster.ts';

/**
 * Options of `purgeHistory`. Without `key` and `prefix`, the purge covers the whole history. Either one needs cluster
 * version 4.
 */
export interface PurgeOptions extends ClusterOptions {
  /** Purges only this key. An explicit `undefined` is refused, so that a mistake cannot purge everything. */
  readonly key?: Bytes;
  /** Purges only the keys that start with this prefix. An empty prefix and an explicit `undefined` are refused. */
  readonly prefix?: Bytes;
  /**
   * Whether to wait until the nodes have erased the values from their files, as far as they can. `timeoutMs` does not
   * limit this wait. Default: true.
   */
  readonly wait?: boolean | undefined;
  /** Called repeatedly during the wait, with the holders that still have the values. */
  readonly onProgress?: ((holders: readonly PurgeHolder[]) => void) | undefined;
}

/** A reason why a node may still have the bytes of purged values. */
export interface PurgeHolder {
  readonly node: NodeId;
  readonly address: string;
  /** What keeps the values on the node. Only `onProgress` gets `erasing`. */
  readonly kind: 'erasing' | 'unreachable' | 'disk-full' | 'snapshot' | 'set-aside';
  /** A readable description of the cause and the remedy. */
  readonly reason: string;
}
