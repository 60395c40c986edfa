/**
 * Polls the serving node for its view, one request at a time, while the page is visible.
 *
 * State: the latest view and the history. Both outlive a failure of the node, but not a refusal of the token.
 */
import { useEffect, useState } from 'preact/hooks';
import type { ClusterView } from '../view/cluster-view.ts';
import { ApiError, ProxyError } from './api-errors.ts';
import { get } from './api.ts';
import type { History } from './history.ts';
import { NO_HISTORY, record } from './history.ts';
import { delay, whileVisible } from './while-visible.ts';

const POLL_INTERVAL_MS = 500;
/** The timeout is twice the duration of the previous request, within these bounds, so it adapts to a slow link. */
const TIMEOUT_MS = { min: 1500, max: 20_000 };

export interface ClusterState {
  readonly view?: ClusterView;
  readonly history: History;
  /** Whether the token's role allows no writes. */
  readonly isReadOnly?: boolean;
  /** Why the latest request failed. The view is then outdated. */
  readonly failure?: string;
  /** Why the node wants a token, or another one. Polling has stopped. */
  readonly refusal?: string;
}

export function useCluster(): ClusterState {
  const [state, setState] = useState<ClusterState>({ history: NO_HISTORY });

  useEffect(
    () =>
      whileVisible(async (signal) => {
        let tookMs = 0;
        while (!signal.aborted) {
          const startMs = performance.now();
          const timeoutMs = Math.ceil(Math.min(Math.max(2 * tookMs, TIMEOUT_MS.min), TIMEOUT_MS.max));
          const interval = delay(POLL_INTERVAL_MS);
          try {
            const response = await get('/ui/api/cluster', timeoutMs, signal);
            const view = (await response.json()) as ClusterView;
            const isReadOnly = response.headers.get('kvorum-read-only') === 'true';
            setState(({ history }) => ({ view, isReadOnly, history: record(history, view) }));
          } catch (error) {
            if (signal.aborted) return;
            if (error instanceof ApiError && (error.status === 401 || error.status === 403))
              return setState({ history: NO_HISTORY, refusal: error.message });
            setState((last) => ({ ...last, failure: explain(error) }));
          }
          tookMs = performance.now() - startMs;
          await interval;
        }
      }),
    [],
  );
  return state;
}

function explain(error: unknown): string {
  if (error instanceof ProxyError) return `cannot be reached: ${error.message}`;
  return error instanceof ApiError ? `gives no view: ${error.message}` : 'does not answer';
}
