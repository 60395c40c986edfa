/** Light or dark. State: the user's choice, in localStorage. Without a choice the page follows the system. */
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { storedItem } from './stored-item.ts';

export type Theme = 'light' | 'dark';

const choice = storedItem('localStorage', 'kvorum-theme');

export function useTheme(): [Theme, (theme: Theme) => void] {
  const [system] = useState(() => matchMedia('(prefers-color-scheme: dark)'));
  const current = (): Theme => ((choice.get() ?? (system.matches ? 'dark' : 'light')) === 'dark' ? 'dark' : 'light');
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
    choice.set((chosen === 'dark') === system.matches ? undefined : chosen);
    setTheme(chosen);
  };
  return [theme, choose];
}
