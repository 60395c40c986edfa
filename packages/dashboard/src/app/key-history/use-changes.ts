/**
 * The loaded changes of one key. State: the pages so far, and the page that was asked for last. A new request aborts
 * the one before.
 */
import { useEffect, useState } from 'preact/hooks';
import type { Bytes } from '../keys/bytes.ts';
import type { ChangePage } from './history-api.ts';
import { listChanges } from './history-api.ts';

interface Loaded extends ChangePage {
  readonly isLoading: boolean;
  /** Why the latest request failed. */
  readonly error?: unknown;
}

const NOTHING: Loaded = { changes: [], next: undefined, isLoading: true };

/** `load` appends the named page. Without a name, it starts again from the newest change. */
export function useChanges(key: Bytes): Loaded & { readonly load: (page?: string) => void } {
  const [loaded, setLoaded] = useState(NOTHING);
  const [wanted, setWanted] = useState<{ readonly page?: string | undefined }>({});

  useEffect(() => {
    const controller = new AbortController();
    const finish = (update: (last: Loaded) => Partial<Loaded>): void => {
      if (!controller.signal.aborted) setLoaded((last) => ({ ...last, ...update(last), isLoading: false }));
    };
    listChanges(key, wanted.page, controller.signal).then(
      ({ changes, next }) => finish((last) => ({ changes: [...last.changes, ...changes], next })),
      (error: unknown) => finish(() => ({ error })),
    );
    return () => controller.abort();
  }, [wanted]);

  const load = (page?: string): void => {
    setLoaded(page === undefined ? NOTHING : { ...loaded, isLoading: true, error: undefined });
    setWanted({ page });
  };
  return { ...loaded, load };
}
