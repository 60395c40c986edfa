/** The checker's verdict, and operations as intervals of time. */
import type { JSX } from 'preact';
import { Badge } from '@kvorum/dashboard/app';
import type { OperationView, Verdict } from '../frame.ts';
import { latencyText } from '../latency.ts';
import { seconds } from './fields.tsx';

export function VerdictBadge({ verdict: { type, operations } }: { readonly verdict: Verdict }): JSX.Element {
  if (type === 'violation') return <Badge tone="bad">Not linearizable</Badge>;
  if (type === 'unknown') return <Badge tone="warn">Too many open operations for a verdict</Badge>;
  return (
    <Badge tone="good">
      Linearizable: {operations} {operations === 1 ? 'operation' : 'operations'}
    </Badge>
  );
}

export function Proof({ proof }: { readonly proof: readonly OperationView[] }): JSX.Element {
  const fromMs = Math.min(...proof.map(({ invokedMs }) => invokedMs));
  const toMs = Math.max(...proof.map(({ returnedMs = 0 }) => returnedMs));
  const percent = (ms: number): string => `${(100 * ms) / (toMs - fromMs)}%`;
  return (
    <div class="notice bad proof">
      <p>
        <b>No order of these operations explains their results.</b> Each must take effect at one instant within its bar,
        and a read must return the latest write before it.
      </p>
      <ol>
        {proof.map(({ number, client, request, result = 'no answer yet', invokedMs, returnedMs = toMs }) => (
          <li key={number}>
            <span>
              {client}: <bdi>{request}</bdi> → <b>{result}</b>
            </span>
            <span class="track" role="img" aria-label={`from ${seconds(invokedMs)} to ${seconds(returnedMs)}`}>
              <i style={{ marginLeft: percent(invokedMs - fromMs), width: percent(returnedMs - invokedMs) }} />
            </span>
          </li>
        ))}
      </ol>
    </div>
  );
}

export function Operations({ operations }: { readonly operations: readonly OperationView[] }): JSX.Element {
  return (
    <ol class="operations" aria-label="Latest operations">
      {operations.length === 0 && (
        <li class="muted">
          Send a put, a get or a cas. A request via n2 comes from c2, a client that reaches only n2.
        </li>
      )}
      {operations.map(({ number, client, request, result, invokedMs, returnedMs }) => (
        <li key={number}>
          <span>
            {client}: <bdi>{request}</bdi> → {result === undefined ? <i class="muted">in flight</i> : <b>{result}</b>}
          </span>
          {returnedMs !== undefined && <span class="muted">{latencyText(returnedMs - invokedMs)}</span>}
        </li>
      ))}
    </ol>
  );
}
