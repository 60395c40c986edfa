/**
 * Keeps the URL's fragment and the session in step.
 *
 * State: the run of the current history entry. Invariant: a change that discards actions starts a new entry, so the
 * browser's Back undoes it.
 */
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { SharedRun } from '../plan.ts';
import type { Session } from './session.ts';
import { fragmentOf, opened, started } from './session.ts';
import type { SessionProps } from './setup.tsx';

/** Browsers limit how often a page may change its URL, so a change of the time alone waits this long. */
const URL_DELAY_MS = 300;

export function addressed(session: Session): Session {
  return location.hash.length > 1 ? opened(session, location.hash) : started(undefined);
}

export function useAddress({ run, notice }: Session, update: SessionProps['update']): void {
  const entry = useRef(run);
  useLayoutEffect(() => {
    const open = (): void =>
      update((now) => {
        const session = addressed(now);
        entry.current = session.run;
        return session;
      });
    // `hashchange` comes a task later, when a delayed write may have replaced the new address.
    addEventListener('popstate', open);
    return () => removeEventListener('popstate', open);
  }, []);
  useLayoutEffect(() => {
    const before = entry.current;
    // An address that caused a notice stays in the address bar.
    if (notice !== undefined && before === run) return undefined;
    entry.current = run;
    if (before.plan !== run.plan || before.beside !== run.beside || before.view !== run.view) {
      const discards = before.plan.actions.some((action, index) => action !== run.plan.actions[index]);
      if (discards) write('replaceState', before);
      write(discards ? 'pushState' : 'replaceState', run);
    }
    const timer = setTimeout(() => write('replaceState', run), URL_DELAY_MS);
    return () => clearTimeout(timer);
  }, [run, notice]);
}

function write(method: 'pushState' | 'replaceState', run: SharedRun): void {
  const fragment = fragmentOf(run);
  if (method === 'replaceState' && fragment === location.hash) return;
  try {
    history[method](null, '', fragment);
  } catch {
    // Some browsers throw at their limit. The next write catches up.
  }
}
