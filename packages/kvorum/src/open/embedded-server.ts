/**
 * One opener's view of a directory's server: it holds the server from `acquire` to `release`, and attaches again
 * whenever the server dies.
 *
 * State: the latest attachment. Invariants: at most one attach is in flight, and `release` waits for it; a restart
 * never creates a store in place of one that was removed.
 */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import type { HeldServer } from '@kvorum/client/internal';
import { backgroundClock } from '@kvorum/client/internal';
import type { Address } from '@kvorum/common';
import type { Grant, Request } from '@kvorum/server/internal';
import type { Attachment } from './attach.ts';
import { attach } from './attach.ts';
import { LOOPBACK } from './hold.ts';
import type { Directory } from './location.ts';

/** The pause after a restart has failed, as on a full disk. */
const RESTART_PAUSE_MS = 5000;

export class EmbeddedServer implements HeldServer {
  readonly #directory: Directory;
  readonly #request: Request;
  #attachment: Attachment | undefined;
  #attaching: Promise<void> | undefined;
  #cancelRestart: (() => void) | undefined;
  #released: Promise<void> | undefined;
  /** The latest warning of this outage, which is not repeated. */
  #warning: string | undefined;

  constructor(directory: Directory, request: Request) {
    this.#directory = directory;
    this.#request = request;
  }

  get address(): Address {
    return { host: LOOPBACK, port: this.#attachment?.grant.port ?? 0 };
  }

  get redisUrl(): string {
    return `redis://${LOOPBACK}:${this.#attachment?.grant.redisPort}`;
  }

  async acquire(): Promise<void> {
    try {
      this.#attaching = attach(this.#directory, this.#request).then((attachment) => this.#keep(attachment));
      await this.#attaching;
    } catch (error) {
      await this.release();
      throw error;
    }
  }

  release(): Promise<void> {
    this.#cancelRestart?.();
    this.#released ??= this.#release();
    return this.#released;
  }

  async #release(): Promise<void> {
    await Promise.allSettled([this.#attaching]);
    if (this.#attachment !== undefined) await end(this.#attachment);
    if (!this.#directory.isTemporary) return;
    // The server removes the directory too, unless it was killed.
    await rm(this.#directory.path, { recursive: true, force: true, maxRetries: 3 }).catch(() => undefined);
  }

  #keep(attachment: Attachment): void {
    this.#attachment = attachment;
    this.#warning = undefined;
    void attachment.hold.closed.then(() => this.#restart(attachment.grant));
  }

  #restart(former: Grant): void {
    if (this.#released !== undefined) return;
    this.#attaching = this.#attachAgain(former).catch(({ message }: Error) => {
      this.#warn(`has stopped, and cannot be started again yet: ${message}`);
      if (this.#released !== undefined) return;
      this.#cancelRestart = backgroundClock.setTimer(RESTART_PAUSE_MS, () => this.#restart(former));
    });
  }

  async #attachAgain(former: Grant): Promise<void> {
    const gone =
      'has stopped, because its data was removed or replaced; close this client, and open the directory again';
    if (!existsSync(path.join(this.#directory.path, 'records'))) return this.#warn(gone);
    const attachment = await attach(this.#directory, this.#request);
    const { clusterId, redisPort } = attachment.grant;
    if (clusterId !== former.clusterId) {
      await end(attachment);
      return this.#warn(gone);
    }
    this.#keep(attachment);
    if (redisPort !== former.redisPort)
      this.#warn(`was restarted, but another program has its Redis port; connect Redis clients to ${this.redisUrl}`);
  }

  #warn(what: string): void {
    if (what === this.#warning) return;
    this.#warning = what;
    process.emitWarning(`the server of ${this.#directory.path} ${what}`, {
      type: 'KvorumWarning',
      code: 'KVORUM_EMBEDDED_SERVER',
    });
  }
}

async function end({ hold, launch }: Attachment): Promise<void> {
  const hasServerEnded = await hold.release();
  if (hasServerEnded) await launch?.ended();
}
