/**
 * Reads the HTTP answer with which a server or a proxy refuses a WebSocket handshake. Stateless.
 */

/**
 * The header that carries the error code of a refusal. The status is ambiguous, because proxies use the same ones as a
 * server.
 *
 * @internal
 */
export const REFUSAL_HEADER = 'x-kvorum-error';
const BODY_LENGTH_MAX = 512;

/** The part of an `IncomingMessage` that is used. @internal */
export interface HandshakeResponse {
  readonly statusCode?: number | undefined;
  readonly headers: Readonly<Record<string, unknown>>;
  setEncoding(encoding: 'utf8'): unknown;
  on(event: 'data' | 'error' | 'close', listener: (chunk: string) => void): unknown;
  destroy(): void;
}

/** Reads the response and calls `done`. `isBusy` means that the server has reached its connection limit. @internal */
export function readHandshakeRefusal(
  response: HandshakeResponse,
  done: (status: number, body: string, isBusy: boolean) => void,
): void {
  let body = '';
  response.setEncoding('utf8');
  response.on('data', (chunk) => {
    body += chunk;
    if (body.length > BODY_LENGTH_MAX) response.destroy();
  });
  response.on('error', () => undefined);
  response.on('close', () => {
    const isBusy = response.headers[REFUSAL_HEADER] === 'busy';
    done(response.statusCode ?? 0, body.trim(), isBusy);
  });
}
