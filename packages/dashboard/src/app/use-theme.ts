/** Light or dark. State: the user's choice, in localStorage. Without a choice the page follows the system. */
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';

export type Theme = 'light' | 'dark';

const THEME_ITEM = 'kvorum-theme';

export function useTheme(): [Theme, (theme: Theme) => void] {
  const [system] = useState(() => matchMedia('(prefers-color-scheme: dark)'));
  const current = (): Theme => {
    const chosen = withStorage((storage) => storage.getItem(THEME_ITEM));
    return (chosen ?? (system.matches ? 'dark' : 'light')) === 'dark' ? 'dark' : 'light';
  };
  const [theme, setTheme] = useState(current);

  useEffect(() => {
    const update = (): void => setTheme(current());
    system.addEventListener('change', update);
    return () => system.removeEventListener('change', update);
  }, []);
  useLayoutEffect(() => {
    document.documentElement.dataset['theme'] = theme;
  }, [theme]);

  const choose = (chosen: Theme): void => {
    // Choosing the system's theme returns to following the system.
    if ((chosen === 'dark') === system.matches) withStorage((storage) => storage.removeItem(THEME_ITEM));
    else withStorage((storage) => storage.setItem(THEME_ITEM, chosen));
    setTheme(chosen);
  };
  return [theme, choose];
}

/** Storage throws in a sandboxed frame, when cookies are blocked, and when it is full. The choice is then not persisted. */
function withStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}
