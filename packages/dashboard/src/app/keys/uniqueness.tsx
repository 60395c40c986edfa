/**
 * Finds out whether keys are records of an indexed bucket, and says that the page cannot check their uniqueness.
 *
 * State: the look-up for the latest keys. Any folder of a key can be a bucket, so each costs a request.
 */
import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import { statusOf } from '../api-errors.ts';
import type { Bytes } from './bytes.ts';
import { readRoot, ROOT_END } from './index-api.ts';

const CAUSE = "cannot check uniqueness, because the index's function is in the application.";

/** It is `unknown` if the token may not read a bucket's indexes, or the node has not answered. */
export type Indexing = 'indexed' | 'plain' | 'unknown';

interface LookUp {
  /** Undefined until the look-up has ended. */
  readonly indexing: Indexing | undefined;
  readonly result: Promise<Indexing>;
}

export function useIndexing(keys: readonly Bytes[]): LookUp {
  const roots = [...new Set(keys.flatMap(indexRootsOf))];
  const { controller, result } = useMemo(() => {
    const controller = new AbortController();
    return { controller, result: findIndex(roots, controller.signal) };
  }, [JSON.stringify(roots)]);
  const [ended, setEnded] = useState<LookUp>();
  useEffect(() => {
    void result.then((indexing) => controller.signal.aborted || setEnded({ indexing, result }));
    return () => controller.abort();
  }, [result]);
  return ended?.result === result ? ended : { indexing: undefined, result };
}

export function UniquenessNotice({ indexing }: Pick<LookUp, 'indexing'>): JSX.Element | undefined {
  if (indexing === 'unknown') return <p class="muted">If a key is a record of an indexed bucket, this page {CAUSE}</p>;
  if (indexing !== 'indexed') return undefined;
  return (
    <p class="notice warn uniqueness" role="status">
      A write here changes a record of an indexed bucket. This page {CAUSE} A duplicate value would be stored.
    </p>
  );
}

/** Returns the prefix of the index keys for each folder of `key`, as a map key. */
function indexRootsOf(key: Bytes): string[] {
  const name = bytesToMapKey(key);
  return Array.from(name.matchAll(/\//g), ({ index }) => name.slice(0, index) + ROOT_END);
}

async function findIndex(roots: readonly string[], signal: AbortSignal): Promise<Indexing> {
  let indexing: Indexing = 'plain';
  for (const root of roots) {
    try {
      const { indexes } = await readRoot(Uint8Array.from(mapKeyToBytes(root)), signal);
      if (indexes.length > 0) return 'indexed';
    } catch (error) {
      if (statusOf(error) !== 403) return 'unknown';
      indexing = 'unknown';
    }
  }
  return indexing;
}
