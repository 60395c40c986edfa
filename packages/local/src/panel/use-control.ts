/**
 * The panel's connection to the control server: polls its state while the page is visible, and sends actions.
 */
import { storedItem } from '@kvorum/dashboard/app';
import { useEffect, useState } from 'preact/hooks';
import type { ControlState } from '../control/protocol.ts';
import { TOKEN_HEADER, TOKEN_PARAMETER } from '../control/protocol.ts';

const POLL_MS = 500;
const storedToken = storedItem('sessionStorage', TOKEN_HEADER);

export interface Control {
  /** Undefined before the first reply, and while polls fail. */
  readonly state: ControlState | undefined;
  /** Why the last poll failed, or else the last action. */
  readonly error: string | undefined;
  readonly act: (path: string) => void;
}

export function useControl(): Control {
  const [polled, setPolled] = useState<ControlState | Error>();
  const [refusal, setRefusal] = useState<Error>();

  useEffect(() => {
    const poll = (): void => void call('GET', 'state').then(setPolled, setPolled);
    const timer = setInterval(() => document.hidden || poll(), POLL_MS);
    poll();
    return () => clearInterval(timer);
  }, []);

  const act = (path: string): void => {
    setRefusal(undefined);
    call('POST', path).then(setPolled, setRefusal);
  };
  if (polled instanceof Error) return { state: undefined, error: polled.message, act };
  return { state: polled, error: refusal?.message, act };
}

async function call(method: 'GET' | 'POST', path: string): Promise<ControlState> {
  const response = await fetch(`/control/${path}`, { method, headers: { [TOKEN_HEADER]: token() } }).catch(() => {
    throw new Error('"kvorum local" has stopped; start it again and open its new link');
  });
  const body = (await response.json()) as ControlState | { error: string };
  if ('error' in body) throw new Error(body.error);
  return body;
}

/**
 * Moves the token from the address bar to the tab's storage, where it survives a reload and stays out of screenshots.
 */
function token(): string {
  const given = new URLSearchParams(location.hash.slice(1)).get(TOKEN_PARAMETER);
  if (given !== null) {
    storedToken.set(encodeURIComponent(given));
    history.replaceState(null, '', location.pathname);
  }
  return storedToken.get() ?? '';
}
