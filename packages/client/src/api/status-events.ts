/**
 * The iterator of `client.status()`. In an outage a client has no socket, so a timer keeps the process alive, and looks
 * for the servers, until the iterator or the client is closed.
 */
import type { ConnectionEvent } from '../core/index.ts';
import { defaultClientTimings } from '../core/index.ts';
import type { ClientContext } from './context.ts';

export function statusEvents({ clock, connections, core }: ClientContext): AsyncIterableIterator<ConnectionEvent> {
  const now: ConnectionEvent[] = connections.open.map((address) => ({ type: 'connected', address }));
  if (core.layout !== undefined) now.push({ type: 'layout', layout: core.layout });
  const poll = (): void => {
    cancelTimer = clock.setTimer(defaultClientTimings.layoutPollMs, poll);
    core.pollLayout();
  };
  let cancelTimer = clock.setTimer(defaultClientTimings.layoutPollMs, poll);
  return connections.events.subscribe(now, () => cancelTimer());
}
