/** The busiest clients of the cluster. */
import type { JSX } from 'preact';
import type { ClientRow, ClientsView } from '../view/clients-view.ts';
import { explainListError } from './api-errors.ts';
import { getJson } from './api.ts';
import { formatBytes, formatCount, formatDuration, formatRate } from './format.ts';
import { usePolled } from './use-polled.ts';

const PATH = '/ui/api/clients';
const TIMEOUT_MS = 10_000;

const FIGURES: Readonly<Record<string, (row: ClientRow) => string>> = {
  Connections: (row) => formatCount(row.connections),
  Age: (row) => formatDuration(row.connections === 0 ? undefined : row.ageMs),
  'Requests/s': (row) => formatRate(row.requestsPerSecond),
  'In/s': (row) => formatBytes(row.receivedBytesPerSecond),
  'Out/s': (row) => formatBytes(row.sentBytesPerSecond),
  Watches: (row) => formatCount(row.watches),
  Buffered: (row) => formatBytes(row.bufferedBytes),
};

export function Clients(): JSX.Element {
  const { value, error } = usePolled(PATH, (signal) => getJson<ClientsView>(PATH, TIMEOUT_MS, signal));
  return (
    <section class="card clients" aria-labelledby="clients-title">
      <header>
        <h2 id="clients-title">Busiest clients</h2>
      </header>
      {error !== undefined && (
        <p class="notice" role="status">
          {explainListError('Clients', error)}
        </p>
      )}
      {value !== undefined && (
        <div class="scroll" tabIndex={0} role="group" aria-labelledby="clients-title">
          <table>
            <thead>
              <tr>
                <th>Client</th>
                <th>Token</th>
                <th>Node</th>
                {Object.keys(FIGURES).map((title) => (
                  <th class="number">{title}</th>
                ))}
              </tr>
            </thead>
            <tbody>
              {value.clients.map((row) => (
                <tr>
                  <th scope="row">
                    <bdi>{row.name || 'No name'}</bdi>
                    <small class="muted">
                      {row.address} · {row.protocol}
                    </small>
                  </th>
                  <td>{row.token || '–'}</td>
                  <td>{row.node}</td>
                  {Object.values(FIGURES).map((format) => (
                    <td class="number">{format(row)}</td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      <p class="muted">
        Only an admin sees the clients of other tokens.
        {value !== undefined && value.unlisted.length > 0 && ` No list from ${value.unlisted.join(', ')}.`}
      </p>
    </section>
  );
}
