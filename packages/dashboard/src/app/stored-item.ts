/**
 * One item of the browser's storage, which throws in a sandboxed frame, when cookies are blocked, and when it is full.
 *
 * State: a value that the storage refused. It lasts until the page is reloaded.
 */
export interface StoredItem {
  readonly get: () => string | undefined;
  /** `undefined` removes the item. */
  readonly set: (value: string | undefined) => void;
}

export function storedItem(storage: 'localStorage' | 'sessionStorage', name: string): StoredItem {
  let refused: string | undefined;
  return {
    get: () => {
      try {
        return refused ?? window[storage].getItem(name) ?? undefined;
      } catch {
        return undefined;
      }
    },
    set: (value) => {
      try {
        if (value === undefined) window[storage].removeItem(name);
        else window[storage].setItem(name, value);
        refused = undefined;
      } catch {
        refused = value;
      }
    },
  };
}
