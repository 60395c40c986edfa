/**
 * Writes whose dialog has closed before the node answered. State: their descriptions, until the user dismisses them.
 *
 * Invariant: a closed dialog sends nothing more. Its request is aborted, but the node may have received it, so the page
 * says that the outcome is unknown.
 */
import type { ComponentChildren, JSX } from 'preact';
import { createContext } from 'preact';
import { useContext, useLayoutEffect, useRef, useState } from 'preact/hooks';

type Write = <Result>(description: JSX.Element, send: (signal: AbortSignal) => Promise<Result>) => Promise<Result>;

const Report = createContext<((description: JSX.Element) => void) | undefined>(undefined);

export function AbandonedWrites({ children }: { readonly children: ComponentChildren }): JSX.Element {
  const [writes, setWrites] = useState<readonly JSX.Element[]>([]);
  const [report] = useState(() => (description: JSX.Element) => setWrites((last) => [...last, description]));
  return (
    <Report.Provider value={report}>
      {children}
      {writes.length > 0 && (
        <div class="notice warn abandoned" role="alert">
          {writes.map((description) => (
            <p>
              The outcome of {description} is unknown, because its dialog closed before the node answered. It may have
              been applied, or may still take effect. Check the history.
            </p>
          ))}
          <button onClick={() => setWrites([])}>Dismiss</button>
        </div>
      )}
    </Report.Provider>
  );
}

/** Returns the function through which a dialog sends its writes, one at a time. */
export function useWrite(): Write {
  const report = useContext(Report);
  const [controller] = useState(() => new AbortController());
  const waiting = useRef<JSX.Element | undefined>(undefined);
  useLayoutEffect(
    () => () => {
      controller.abort();
      if (waiting.current !== undefined) report?.(waiting.current);
    },
    [],
  );
  return (description, send) => {
    waiting.current = description;
    return send(controller.signal).finally(() => {
      waiting.current = undefined;
    });
  };
}
