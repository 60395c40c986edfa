/**
 * The leases of the viewer's token. The API returns them all at once, so they are listed only on request.
 *
 * State: the latest listing or its error, and the shown page.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { explainListError } from './api-errors.ts';
import { storedToken } from './api.ts';
import { formatDuration, formatTime, plural } from './format.ts';
import { send } from './keys/key-api.ts';
import { Pager } from './pager.tsx';

const PAGE_LEASES = 10;

interface Lease {
  readonly id: string;
  readonly ttlMs: number;
  readonly remainingMs: number;
}

export function Leases(): JSX.Element {
  const [{ leases, summary }, setListing] = useState<{ leases: readonly Lease[]; summary?: string }>({ leases: [] });
  const [isLoading, setIsLoading] = useState(false);
  const [page, setPage] = useState(1);
  const load = async (): Promise<void> => {
    setIsLoading(true);
    try {
      const { leases } = (await (await send('/v1/leases', {})).json()) as { leases: Lease[] };
      setListing({ leases, summary: `${plural(leases.length, 'lease')} at ${formatTime(Date.now())}.` });
    } catch (error) {
      setListing({ leases: [], summary: explainListError('Leases', error) });
    }
    setPage(1);
    setIsLoading(false);
  };
  return (
    <section class="card leases" aria-labelledby="leases-title">
      <header>
        <h2 id="leases-title">Leases{storedToken() !== undefined && ' of this token'}</h2>
        <button class="small" aria-disabled={isLoading} onClick={isLoading ? undefined : () => void load()}>
          List leases
        </button>
      </header>
      <p class="muted" role="status">
        {summary ?? 'Leases are listed on request.'}
      </p>
      {leases.length > 0 && (
        <table>
          <thead>
            <tr>
              <th>Lease</th>
              <th class="number">TTL</th>
              <th class="number">Remaining</th>
            </tr>
          </thead>
          <tbody>
            {leases.slice((page - 1) * PAGE_LEASES, page * PAGE_LEASES).map(({ id, ttlMs, remainingMs }) => (
              <tr key={id}>
                <th scope="row" class="mono">
                  {id}
                </th>
                <td class="number">{formatDuration(ttlMs)}</td>
                <td class="number">{formatDuration(remainingMs)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      <Pager
        page={page}
        onPrevious={page > 1 ? () => setPage(page - 1) : undefined}
        onNext={page * PAGE_LEASES < leases.length ? () => setPage(page + 1) : undefined}
      />
    </section>
  );
}
