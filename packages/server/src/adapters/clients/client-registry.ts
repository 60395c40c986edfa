/**
 * The client connections of a node, of all protocols. The registry admits them, lists them and disconnects them.
 *
 * A node that is full makes room for a new connection in this order:
 * 1. It closes a connection that has sent nothing, or an idle HTTP connection. A Redis connection, or one that was used
 *    lately, is spared if step 2 would take another holder's, or if the newcomer holds more than its owner. So no
 *    newcomer displaces a client that holds fewer connections.
 * 2. It closes the least used connection of the largest holder, if the newcomer is below its share. Admins have an
 *    allowance.
 * 3. For an admin, it closes an unused connection of the largest holder, even if that is the admin's own group.
 *
 * Otherwise it refuses the newcomer. So no client, whatever its role, takes the node beyond its limit.
 *
 * State: the connections, their groups and their shares. Invariants: each connection is in one group, and in the shares
 * under that group's holder; a timer runs only while there are groups.
 */
import type { Duplex } from 'node:stream';
import type { CancelTimer, Clock, Credential, Logger, Metrics } from '@kvorum/common';
import type { ClientAccount, ClientFilter, ClientList } from '@kvorum/common/internal';
import { busiestFirst, ownClientNames, Holdings, unlistedAccount } from '@kvorum/common/internal';
import type { EvictionReason, SocketBudget } from '../http/socket-budget.ts';
import { ClientLog } from './client-log.ts';
import type { Sockets } from './connection-group.ts';
import { ClientConnection, ConnectionGroup, SAMPLE_MS } from './connection-group.ts';
import type { Claim, Origin, TokenDirectory } from './origin.ts';
import { isSameClaim, originOf, priorities } from './origin.ts';

export interface RegistryPorts {
  readonly budget: SocketBudget;
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly onTraffic: ClientAccount['onTraffic'];
  /** Undefined while the node is starting. */
  tokens(): TokenDirectory | undefined;
}

/**
 * How many of an admin's connections do not count against its share. The operator's tools get twice as many, for a
 * relay to each node.
 */
const ALLOWANCE = { share: 1 / 8, min: 2, max: 64 };
const UNUSED_AFTER_MS = 3000;
const LISTED_GROUPS_MAX = 1000;
/** How many groups without connections are kept, so that their rates can still be listed. */
const EMPTY_GROUPS_MAX = 1000;
const DISPLACED = 'this server is full, and this client held more than its share of connections';

export class ClientRegistry {
  readonly #ports: RegistryPorts;
  readonly #log: ClientLog;
  /** The connections, by their accepted socket. */
  readonly #connections = new Map<Duplex, ClientConnection>();
  readonly #groups = new Map<string, ConnectionGroup>();
  readonly #shares: Holdings<ClientConnection>;
  #sampler: CancelTimer | undefined;

  constructor(ports: RegistryPorts) {
    const allowance = Math.min(Math.max(ports.budget.slots * ALLOWANCE.share, ALLOWANCE.min), ALLOWANCE.max);
    this.#ports = ports;
    this.#log = new ClientLog(ports.logger, ports.metrics);
    this.#shares = new Holdings((key) => Number(key[0]) * allowance);
  }

  /**
   * Returns undefined if the node has no room. A connection that was admitted before moves to the group of its new
   * claim.
   */
  admit(sockets: Sockets, claim: Claim): ClientConnection | undefined {
    const { accepted, stream } = sockets;
    let connection = this.#connections.get(accepted);
    if (connection !== undefined && isSameClaim(connection.claim, claim)) return connection;
    if (accepted.destroyed) return undefined;
    const { budget, clock, onTraffic } = this.#ports;
    const origin = originOf(claim, stream.remoteAddress ?? '?', this.#ports.tokens());
    if (connection === undefined && !this.#makeRoom(origin)) {
      this.#log.onRefused(origin, 'connections');
      return undefined;
    }
    const descriptors = claim.protocol === 'relay' ? 2 : 1;
    if (connection?.claim.protocol !== claim.protocol) {
      if (claim.protocol === 'http') budget.onApiClient(accepted);
      else budget.onUpgraded(accepted, descriptors);
    }
    if (connection === undefined) {
      connection = new ClientConnection(sockets, claim, this.#groupOf(origin), clock.monotonicMs(), onTraffic);
      accepted.once('close', () => this.#remove(accepted));
    } else {
      this.#remove(accepted);
      [connection.claim, connection.group] = [claim, this.#groupOf(origin)];
    }
    this.#connections.set(accepted, connection);
    connection.group.members.add(connection);
    this.#shares.set(connection, origin.holder, descriptors);
    return connection;
  }

  /**
   * The account of a gateway's connection to its own node. It counts against its callers' token, and only the callers
   * are listed.
   */
  localAccount(credential: Credential): ClientAccount {
    const origin = this.#originOfCredential(credential);
    return unlistedAccount(origin.holder, (resource) => this.#log.onRefused(origin, resource));
  }

  /**
   * Lists the matching groups, and with `disconnect` closes their connections. Only an admin sees the groups of other
   * credentials.
   */
  serve(viewer: Credential, filter: ClientFilter, disconnect: boolean): ClientList {
    const { isAdmin, credentialId } = this.#originOfCredential(viewer);
    const matching = [...this.#groups.values()].filter(({ origin, members }) => {
      if (!matches(origin, filter) || !(isAdmin || origin.credentialId === credentialId)) return false;
      // The admin command's own connections stay open, so that it gets its replies.
      const isCommand = origin.name === ownClientNames.admin && origin.holder[0]?.[0] === priorities.operator;
      return !disconnect || (members.size > 0 && !isCommand);
    });
    const nowMs = this.#ports.clock.monotonicMs();
    const groups = matching.map((group) => group.describe(nowMs)).sort(busiestFirst);
    for (const { members } of disconnect ? matching : [])
      for (const member of members) this.#close(member, 'operator', 'an admin has disconnected this client');
    const connections = groups.reduce((sum, group) => sum + group.connections, 0);
    return { groups: groups.slice(0, LISTED_GROUPS_MAX), connections };
  }

  /**
   * Closes the connection that buffers the most, of the token that buffers the most. Returns those bytes; 0 if none has
   * `bytesMin`.
   */
  disconnectLargest(reason: string, bytesMin = 1): number {
    const buffers = Holdings.of(this.#connections.values(), ({ group, bufferedBytes }) => [
      [group.origin.credentialId],
      bufferedBytes >= bytesMin ? bufferedBytes : 0,
    ]);
    const largest = best(buffers.largest(), (a, b) => a.bufferedBytes > b.bufferedBytes);
    if (largest === undefined) return 0;
    const { group, bufferedBytes } = largest;
    this.#log.onDisconnected(group.origin, bufferedBytes, reason);
    this.#close(largest, 'memory', reason);
    return bufferedBytes;
  }

  #makeRoom({ holder, isAdmin }: Origin): boolean {
    const { budget, clock } = this.#ports;
    const nowMs = clock.monotonicMs();
    const isUnused = ({ usedMs, watches }: ClientConnection): boolean =>
      watches === 0 && nowMs - usedMs >= UNUSED_AFTER_MS;
    while (budget.held >= budget.clientLimit) {
      const yielding = this.#shares.yielding(holder);
      const mustYield = (other: ClientConnection): boolean => {
        // A connection of a Redis pool may have sent nothing since its login.
        if (isUnused(other) && other.claim.protocol !== 'redis') return true;
        return yielding.size > 0 ? yielding.has(other) : !this.#shares.holdsMore(holder, other.holder);
      };
      const confirmEviction = (socket: Duplex): boolean => {
        const other = this.#connections.get(socket);
        if (other !== undefined && !mustYield(other)) return false;
        // HTTP clients expect a server to close idle connections.
        if (other?.claim.protocol !== 'http') other?.onRefused('connections');
        return true;
      };
      if (budget.makeRoomForClient(budget.clientLimit, confirmEviction)) break;
      const victim = best(yielding.size > 0 || !isAdmin ? yielding : this.#shares.largest(), isLessUsed);
      if (victim === undefined || (yielding.size === 0 && !isUnused(victim))) return false;
      victim.onRefused('connections');
      this.#close(victim, 'displaced', DISPLACED);
    }
    return true;
  }

  #close({ sockets, explain }: ClientConnection, cause: EvictionReason, reason: string): void {
    explain?.(reason);
    this.#remove(sockets.accepted);
    this.#ports.budget.evict(sockets.accepted, cause);
  }

  #remove(accepted: Duplex): void {
    const connection = this.#connections.get(accepted);
    if (connection === undefined) return;
    const { group } = connection;
    this.#connections.delete(accepted);
    this.#shares.delete(connection);
    group.remove(connection, this.#ports.clock.monotonicMs());
    if (group.members.size === 0 && this.#groups.size > this.#connections.size + EMPTY_GROUPS_MAX)
      this.#groups.delete(keyOf(group.origin));
  }

  #originOfCredential(credential: Credential): Origin {
    return originOf({ credential, protocol: 'http', name: '', forwardedFor: '' }, '', this.#ports.tokens());
  }

  #groupOf(origin: Origin): ConnectionGroup {
    const { clock } = this.#ports;
    const group =
      this.#groups.get(keyOf(origin)) ??
      new ConnectionGroup(origin, clock.monotonicMs(), (resource) => this.#log.onRefused(origin, resource));
    this.#groups.set(keyOf(origin), group);
    this.#sampler ??= clock.setTimer(SAMPLE_MS, this.#sample);
    return group;
  }

  readonly #sample = (): void => {
    const { clock } = this.#ports;
    const nowMs = clock.monotonicMs();
    for (const [key, group] of this.#groups) {
      group.sample(nowMs);
      if (group.isGone) this.#groups.delete(key);
    }
    this.#sampler = this.#groups.size > 0 ? clock.setTimer(SAMPLE_MS, this.#sample) : undefined;
  };
}

function keyOf({ holder }: Origin): string {
  return holder.join(' ');
}

/** Whether the filter selects this origin. An address also matches the clients that came through a proxy there. */
function matches(origin: Origin, { token = origin.token, name = origin.name, address }: ClientFilter): boolean {
  const isAtAddress = address === undefined || address === origin.address || (address !== '' && address === origin.via);
  return isAtAddress && token === origin.token && name === origin.name;
}

/** Whether `a` is less in use than `b`. A connection that only waits for the events of its watches is still in use. */
function isLessUsed(a: ClientConnection, b: ClientConnection): boolean {
  return (Math.sign(a.watches) - Math.sign(b.watches) || a.usedMs - b.usedMs) < 0;
}

/** Returns the first item that no other one beats. */
function best<Item>(items: Iterable<Item>, beats: (a: Item, b: Item) => boolean): Item | undefined {
  let found: Item | undefined;
  for (const item of items) if (found === undefined || beats(item, found)) found = item;
  return found;
}
