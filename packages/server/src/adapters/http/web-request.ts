/**
 * A request whose offer to upgrade is ignored on the API's paths (RFC 9110, 7.8). Java's HttpClient and `curl --http2` offer `h2c`
 * with ordinary requests, and Node.js would hand them all to the `upgrade` listener. Its `shouldUpgradeCallback` needs version 22.21.
 */
import { IncomingMessage } from 'node:http';
import { isApiRequest } from './api-mount.ts';

export class WebRequest extends IncomingMessage {
  /** Not a private field, because the constructor of the base class sets it. */
  declare offersUpgrade: boolean;

  get upgrade(): boolean {
    return this.offersUpgrade && !isApiRequest(this);
  }

  set upgrade(isOffered: boolean) {
    this.offersUpgrade = isOffered;
  }
}
