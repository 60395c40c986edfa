/**
 * A client connection to the node of this process, without a socket. The node authenticates and authorises it like any
 * other.
 *
 * State: the frames in flight in each direction. Invariants: frames arrive in order, and never during the call that
 * sends them; each end learns of the close once, and receives nothing after that.
 */
import type { Connection, ConnectionHandlers, Credential, ErrorCode, NodeId } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import type { ClientLink } from '../../core/index.ts';
import type { ClientHandlers } from '../websocket/ws-client-transport.ts';
import type { Authenticator } from './request-guard.ts';

export interface LocalEndpoint extends ClientHandlers, Authenticator {
  readonly clusterId: string;
  readonly id: NodeId;
}

const REMOTE = 'the HTTP API or the Redis port';

class Pipe {
  bytes = 0;
  #frames: Uint8Array[] = [];
  readonly #deliver: (frame: Uint8Array) => void;

  constructor(deliver: (frame: Uint8Array) => void) {
    this.#deliver = deliver;
  }

  send(frame: Uint8Array): void {
    this.bytes += frame.length;
    if (this.#frames.push(frame) === 1) queueMicrotask(() => this.#flush());
  }

  #flush(): void {
    const frames = this.#frames;
    this.#frames = [];
    this.bytes = 0;
    for (const frame of frames) this.#deliver(frame);
  }
}

export function connectLocally(
  node: LocalEndpoint,
  credential: Credential,
  handlers: ConnectionHandlers,
  account?: ClientAccount,
): Connection {
  /** Defined while the connection is open. */
  let link: ClientLink | undefined;
  let isClosed = false;
  const toNode = new Pipe((frame) => link && node.onClientFrame(link, frame));
  const toClient = new Pipe((frame) => link && handlers.onFrame(frame));
  const close = (reason: string, code?: ErrorCode): void => {
    if (isClosed) return;
    isClosed = true;
    // The close is delivered after the frames that were sent before it.
    setImmediate(() => {
      if (link !== undefined) node.onClientClose(link);
      link = undefined;
      handlers.onClose(reason, code);
    });
  };
  const endOf = (pipe: Pipe): Connection => ({
    remote: REMOTE,
    identity: { clusterId: node.clusterId, node: node.id },
    credential,
    account,
    // The guard accepts a credential only over TLS.
    isEncrypted: credential.type !== 'anonymous',
    send: (frame) => pipe.send(frame),
    backlogBytes: () => pipe.bytes,
    reportDelay: () => handlers.onProgress?.(true),
    close,
  });
  setImmediate(() => {
    if (isClosed) return;
    const refusal = node.authenticate(credential, 'connect', REMOTE);
    if (refusal !== undefined) return close(refusal.message, 'unauthenticated');
    link = node.openClient(endOf(toClient));
    handlers.onOpen();
  });
  return endOf(toNode);
}
