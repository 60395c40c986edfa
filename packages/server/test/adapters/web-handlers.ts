/** A web server whose node says what a test wants it to say. */
import type { Settings } from '@kvorum/common';
import { MetricsRegistry, settingsWith } from '@kvorum/common';
import type { WebSocket } from 'ws';
import { ClientRegistry } from '../../src/adapters/clients/client-registry.ts';
import { hostNames } from '../../src/adapters/http/origin-check.ts';
import type { PageSources } from '../../src/adapters/http/pages.ts';
import { SocketBudget } from '../../src/adapters/http/socket-budget.ts';
import type { WebHandlers } from '../../src/adapters/http/web-server.ts';
import { systemClock } from '../../src/adapters/process/system-clock.ts';
import { peerProtocolsAt } from '../../src/adapters/websocket/peer-handshake.ts';

export const quietPages: PageSources = {
  liveness: () => [],
  readiness: () => [],
  serving: () => [],
  health: () => [],
  status: () => ({ state: 'member' }),
  metrics: () => '',
};

export interface FakeNode extends WebHandlers {
  /** Client websockets that were let in. */
  readonly clients: WebSocket[];
}

export function admission(settings: Settings, descriptors = Infinity): Pick<WebHandlers, 'budget' | 'registry'> {
  const metrics = new MetricsRegistry();
  const budget = new SocketBudget(descriptors, systemClock, metrics, settings);
  const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  return {
    budget,
    registry: new ClientRegistry({ budget, clock: systemClock, logger, metrics, onTraffic: ignore, tokens: ignore }),
  };
}

function ignore(): undefined {}

export function fakeNode(pages: Partial<PageSources> = {}, names: readonly string[] = []): FakeNode {
  const clients: WebSocket[] = [];
  const settings = settingsWith({ limits: { clientConnectionsMax: 100 } });
  return {
    clients,
    settings,
    hostNames: hostNames(names),
    pages: { ...quietPages, ...pages },
    ...admission(settings),
    identity: () => undefined,
    addressOf: () => undefined,
    onClient: (socket) => clients.push(socket),
    peerProtocols: () => peerProtocolsAt(),
    checkPeer: () => 'this node is just starting',
    peerHeaders: () => [],
    onPeer: (socket) => socket.terminate(),
  };
}
