/**
 * The iterator of `client.status()`. In an outage a client has no socket, so a timer keeps the process alive, and looks
 * for the servers, until the iterator or the client is closed.
 */
import type { ConnectionEvent } from '../core/index.ts';
import { defaultClientTimings } from '../core/index.ts';
import type { ClientScope } from '../calls/client-scope.ts';

export function statusEvents({ context, shutdown }: ClientScope): AsyncIterableIterator<ConnectionEvent> {
  const { clock, connections, core } = context;
  const now: ConnectionEvent[] = connections.open.map((address) => ({ type: 'connected', address }));
  if (core.layout !== undefined) now.push({ type: 'layout', layout: core.layout });
  const poll = (): void => {
    cancelTimer = clock.setTimer(defaultClientTimings.layoutPollMs, poll);
    core.pollLayout();
  };
  let cancelTimer = clock.setTimer(defaultClientTimings.layoutPollMs, poll);
  // The client's own close ends the events only after the last ones.
  const removeHook = shutdown === context.shutdown ? undefined : shutdown.onClose(() => void events.return?.());
  const allowExit = context.calls.keepAlive();
  const events = connections.events.subscribe(now, () => {
    allowExit();
    cancelTimer();
    removeHook?.();
  });
  if (removeHook !== undefined && shutdown.isClosing) void events.return?.();
  return events;
}
