/**
 * A request as the routes expect it, whichever form a client or proxy gave it.
 *
 * An offer to upgrade is ignored (RFC 9110, 7.8), unless it is for a WebSocket at a path that serves no plain HTTP.
 * Java's HttpClient and `curl --http2` offer `h2c` with ordinary requests, and Node.js would hand them all to the
 * `upgrade` listener. Its `shouldUpgradeCallback` needs version 22.21.
 */
import { IncomingMessage } from 'node:http';
import { isApiRequest } from './api-mount.ts';
import { isPage } from './pages.ts';

const ABSOLUTE_FORM = /^https?:\/\/([^/?#]*)\/?(.*)$/is;

export class WebRequest extends IncomingMessage {
  /** Not a private field, because the constructor of the base class sets it. */
  declare offersUpgrade: boolean;
  /** The host of a target in absolute form, which overrides the Host header (RFC 9112, 3.2.2). */
  declare authority: string | undefined;

  get upgrade(): boolean {
    if (!this.offersUpgrade || this.headers.upgrade?.toLowerCase() !== 'websocket') return false;
    this.toOriginForm();
    return !isApiRequest(this) && !isPage(pathOf(this));
  }

  set upgrade(isOffered: boolean) {
    this.offersUpgrade = isOffered;
  }

  /** Moves the host of the target to `authority`. `URL` would also normalise the path, and so alter keys. */
  toOriginForm(): void {
    const { url = '', method } = this;
    if (url.startsWith('/')) return;
    const [, authority, rest] = ABSOLUTE_FORM.exec(url) ?? [];
    this.authority = authority;
    if (rest !== undefined) this.url = `/${rest}`;
    else if (url === '*' && method === 'OPTIONS') this.url = '/';
  }
}

export function pathOf(request: IncomingMessage): string {
  return (request.url ?? '/').split('?')[0] ?? '/';
}
