/** Runs a Kvorum node inside a Maelstrom node. Its ports use Maelstrom's messages and memory. */
import type {
  Address,
  Clock,
  Dialer,
  Layout,
  Logger,
  NodeLayout,
  PeerHandlers,
  PeerTransport,
  Timings,
} from '@kvorum/common';
import { settingsWith } from '@kvorum/common';
import { dataGroups } from '@kvorum/common/internal';
import { Node, recordsOfMember } from '@kvorum/server/core';
import { MemoryLogStorage, MemoryNodeRecords, MemoryStateStorage, murmurDigest } from '@kvorum/testing';
import type { Links } from '../node/links.ts';
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { textOf } from '../node/message.ts';

const SPARE_MS = 100;

/**
 * A heartbeat round is a little longer than a round trip, and a node is suspected after two rounds without a reply.
 * Rounds grow up to threefold if replies take longer, as they do on routes through other nodes.
 */
function timingsFor(hopMs: number): Partial<Timings> {
  const heartbeatRoundMs = Math.ceil(SPARE_MS + 2 * hopMs);
  const electionTimeoutMs = 2 * heartbeatRoundMs;
  return { heartbeatRoundMs, electionTimeoutMs, suspicionStepMs: 100, suspicionFactorMax: 3, forwardRoundsMax: 4 };
}

/**
 * Starts the Kvorum node `self` of the layout. `hopMs` is the one-way message delay. Returns a dialer with which
 * clients in this process reach this node, and no other.
 */
export function startMember(
  node: MaelstromNode,
  transport: PeerTransport,
  layout: Layout,
  self: NodeLayout,
  hopMs: number,
): Dialer {
  const { clock, random } = node;
  const storages = {
    logStorage: new MemoryLogStorage(),
    stateStorage: new MemoryStateStorage(),
    nodeRecords: new MemoryNodeRecords(),
  };
  for (const { commits } of Object.values(storages)) commits.later = (finish) => clock.defer(finish);
  for (const { name, value } of recordsOfMember(layout, self)) storages.nodeRecords.records.set(name, value);
  const dialer = dialerOf(self.address, clock, () => member);
  const member = new Node(
    {
      clock,
      random,
      digest: murmurDigest,
      logger: loggerOf(node),
      transport,
      dialer,
      ...storages,
    },
    {
      address: self.address,
      join: undefined,
      clusterSize: layout.nodes.length,
      replication: layout.nodes.length,
      partitions: dataGroups(layout).length,
      settings: settingsWith({ timings: timingsFor(hopMs) }),
      onRejected: (reason) => node.log(reason),
    },
  );
  member.start();
  return dialer;
}

/** An in-process dialer. It delivers each frame, in either direction, in a later turn of the event loop. */
function dialerOf(own: Address, clock: Clock, member: () => Node): Dialer {
  return {
    dial: ({ host }, handlers) => {
      const close = (reason: string): void => clock.defer(() => handlers.onClose(reason));
      const connection = { remote: host, backlogBytes: () => 0, close };
      if (host !== own.host) {
        close('clients of this process reach its own node only');
        return { ...connection, send: () => undefined, close: () => undefined };
      }
      const link = member().openClient({
        ...connection,
        send: (frame) => clock.defer(() => handlers.onFrame(frame)),
      });
      clock.defer(() => handlers.onOpen());
      return {
        ...connection,
        send: (frame) => clock.defer(() => member().onClientFrame(link, frame)),
        close: () => member().onClientClose(link),
      };
    },
  };
}

/** Drops the frames of peers that start before this node's member does; the protocol resends them. */
export function transportOf(node: MaelstromNode, links: Links): PeerTransport {
  let handlers: PeerHandlers | undefined;
  node.handlePeers('frame', (body, src) => {
    handlers?.onFrame(node.nodeIds.indexOf(src) + 1, Buffer.from(textOf(body, 'frame'), 'base64'));
    return undefined;
  });
  return {
    setPeers: (_self, _clusterId, _peers, given) => {
      handlers = given;
    },
    send: (to, { buffer, byteOffset, length }) => {
      const frame = Buffer.from(buffer, byteOffset, length).toString('base64');
      links.send(node.nodeIds[to - 1] as string, { type: 'frame', frame });
    },
  };
}

/** Kvorum numbers its nodes from n1 and Maelstrom from n0, so the lines use Maelstrom's names. */
function loggerOf(node: MaelstromNode): Logger {
  const log = (message: string): void =>
    node.log(message.replace(/\bn(\d+)\b/g, (name, id: string) => node.nodeIds[Number(id) - 1] ?? name));
  return { debug: () => undefined, info: log, warn: log, error: log };
}
