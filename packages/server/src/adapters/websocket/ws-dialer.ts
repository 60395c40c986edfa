/** Implements the Dialer port with WebSockets, for a node that checks in or acts for an HTTP caller. */
import { TLSSocket } from 'node:tls';
import type { Dialer } from '@kvorum/common';
import { CLIENT_PATH, clientProtocols, formatAddress } from '@kvorum/common';
import {
  CLIENT_NAME_HEADER,
  CLIENT_RECORD_POLL_MS,
  ownClientNames,
  PartialRecords,
  readAsClient,
} from '@kvorum/common/internal';
import { WebSocket } from 'ws';
import { systemClock } from '../process/system-clock.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { openWebSocket } from './open-websocket.ts';
import type { Refusal } from './read-refusal.ts';
import { readRefusal } from './read-refusal.ts';

const records = new PartialRecords(systemClock, CLIENT_RECORD_POLL_MS);

/** Creates a WebSocket dialer. `tls` is undefined on a node without certificates. */
export const createWsDialer = (
  tls: Pick<NodeTls, 'dial'> | undefined,
  headers: Record<string, string> = { [CLIENT_NAME_HEADER]: ownClientNames.node },
): Dialer => ({
  dial(address, handlers) {
    const remote = formatAddress(address);
    let socket: WebSocket;
    const onStage = (): void => handlers.onProgress?.(false);
    try {
      const { subprotocols } = clientProtocols;
      socket = openWebSocket(address, { path: CLIENT_PATH, subprotocols, headers, tls, onSecured: onStage });
    } catch (error) {
      setImmediate(() => handlers.onClose(`invalid address: ${(error as Error).message}`));
      return { remote, send: () => undefined, backlogBytes: () => 0, close: () => undefined };
    }
    /** The first error, which is the informative one. */
    let trouble: Refusal | undefined;
    let isEncrypted = false;
    socket.on('upgrade', (response) => {
      isEncrypted = response.socket instanceof TLSSocket;
      socket.once('open', () => {
        readAsClient(socket, response.socket, systemClock, records, queueMicrotask, handlers);
        onStage();
        handlers.onOpen();
      });
    });
    socket.on('message', (data) => handlers.onFrame(data as Buffer));
    socket.on('error', (error: NodeJS.ErrnoException) => {
      const reason = error.code === 'ECONNREFUSED' ? 'connection refused, nothing listens there' : error.message;
      trouble ??= { reason, code: undefined };
    });
    socket.on('unexpected-response', (request, response) => {
      readRefusal(request, response, (refusal) => {
        trouble ??= refusal;
        socket.terminate();
      });
    });
    socket.on('close', (_code, reason) =>
      handlers.onClose(reason.toString() || (trouble?.reason ?? 'the connection was closed'), trouble?.code),
    );
    return {
      remote,
      get protocolVersion() {
        return clientProtocols.versionOf(socket.protocol);
      },
      get isEncrypted() {
        return isEncrypted;
      },
      send: (frame) => {
        if (socket.readyState === WebSocket.OPEN) socket.send(frame, { binary: true });
      },
      backlogBytes: () => socket.bufferedAmount,
      close: () => socket.terminate(),
    };
  },
});
