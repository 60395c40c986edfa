/**
 * A connection over the first of two paths that reaches the right node. The direct path has a head start; the relayed
 * one is tried when that has passed or the direct path has failed. The connection fails with the reason of the direct
 * path once all attempts have failed.
 */
import type { CancelTimer, Clock, Connection, ConnectionHandlers, ErrorCode, NodeIdentity } from '@kvorum/common';

interface PathHandlers {
  /** `mismatch` says who answered instead of the expected node. */
  readonly onOpen: (identity: NodeIdentity | undefined, mismatch: string | undefined) => void;
  readonly onFrame: ConnectionHandlers['onFrame'];
  readonly onProgress: (isDelayed: boolean) => void;
  readonly onClose: ConnectionHandlers['onClose'];
}

type PathName = 'direct' | 'relayed';

export interface Paths {
  direct(handlers: PathHandlers): Connection;
  /** Returns undefined if no relay is available now. */
  readonly relayed: ((handlers: PathHandlers) => Connection | undefined) | undefined;
  readonly headStartMs: number;
  /** How long to wait for an answer before another relayed connection is dialled alongside the last one. */
  readonly relayPatienceMs: number;
  onChosen(identity: NodeIdentity | undefined): void;
  /** The relayed path was chosen, and the direct one has turned out to work too. */
  onDirectPath(): void;
}

/** A load balancer may pass a connection to a backend that is dead or hangs, and the next one to another. */
const RELAY_ATTEMPTS_MAX = 4;

export class PathRace implements Connection {
  readonly remote: string;
  readonly #clock: Clock;
  readonly #paths: Paths;
  readonly #handlers: ConnectionHandlers;
  readonly #dialling = new Map<Connection, PathName>();
  #chosen: Connection | undefined;
  #relayAttemptsLeft = RELAY_ATTEMPTS_MAX;
  #cancelNextRelay: CancelTimer | undefined;
  #directFailure: { readonly reason: string; readonly code: ErrorCode | undefined } | undefined;

  constructor(clock: Clock, paths: Paths, handlers: ConnectionHandlers) {
    this.#clock = clock;
    this.#paths = paths;
    this.#handlers = handlers;
    this.remote = this.#dial('direct')?.remote ?? '';
    if (paths.relayed !== undefined) this.#relayAfter(paths.headStartMs);
  }

  get protocolVersion(): number | undefined {
    return this.#chosen?.protocolVersion;
  }

  send(frame: Uint8Array): void {
    this.#chosen?.send(frame);
  }

  backlogBytes(): number {
    return this.#chosen?.backlogBytes() ?? 0;
  }

  close(reason: string): void {
    this.#cancelNextRelay?.();
    for (const connection of this.#dialling.keys()) this.#abandon(connection, reason);
    this.#chosen?.close(reason);
  }

  #dial(path: PathName): Connection | undefined {
    const connection: Connection | undefined = this.#paths[path]?.({
      onOpen: (identity, mismatch) => {
        if (connection === undefined || !this.#dialling.has(connection)) return;
        if (mismatch === undefined) return this.#onReached(connection, path, identity);
        this.#abandon(connection, mismatch);
        this.#onFailed(path, mismatch, undefined);
      },
      onFrame: (frame) => {
        if (this.#chosen === connection) this.#handlers.onFrame(frame);
      },
      onProgress: (isDelayed) => {
        if (this.#chosen === connection) this.#handlers.onProgress?.(isDelayed);
      },
      onClose: (reason, code) => {
        if (this.#chosen === connection) this.#handlers.onClose(reason, code);
        else if (connection !== undefined && this.#dialling.delete(connection)) this.#onFailed(path, reason, code);
      },
    });
    if (connection !== undefined) this.#dialling.set(connection, path);
    return connection;
  }

  #relayAfter(delayMs: number): void {
    this.#cancelNextRelay = this.#clock.setTimer(delayMs, () => this.#tryRelay());
  }

  #tryRelay(): void {
    this.#cancelNextRelay?.();
    if (this.#relayAttemptsLeft === 0 || this.#dial('relayed') === undefined) return;
    this.#relayAttemptsLeft -= 1;
    this.#relayAfter(this.#paths.relayPatienceMs);
  }

  #onReached(connection: Connection, path: PathName, identity: NodeIdentity | undefined): void {
    if (this.#chosen !== undefined) {
      this.#abandon(connection, 'the direct connection succeeded');
      this.#paths.onDirectPath();
      return;
    }
    this.#cancelNextRelay?.();
    this.#chosen = connection;
    this.#dialling.delete(connection);
    for (const [other, itsPath] of this.#dialling)
      if (itsPath === 'relayed') this.#abandon(other, 'the relayed connection is not needed');
    // The node may have started between the two dials.
    if (path === 'relayed' && this.#dialling.size === 0) this.#dial('direct');
    this.#paths.onChosen(identity);
    this.#handlers.onOpen();
  }

  #onFailed(path: PathName, reason: string, code: ErrorCode | undefined): void {
    if (this.#chosen !== undefined) return;
    if (path === 'direct') this.#directFailure = { reason, code };
    // A working relay has found the node down, or the credentials were refused. A relay forwards the same credentials,
    // so more attempts cannot help.
    if (code === 'unauthenticated' || (path === 'relayed' && code === 'unavailable')) this.#relayAttemptsLeft = 0;
    this.#tryRelay();
    if (this.#dialling.size === 0 && this.#directFailure !== undefined)
      this.#handlers.onClose(this.#directFailure.reason, this.#directFailure.code);
  }

  #abandon(connection: Connection, reason: string): void {
    this.#dialling.delete(connection);
    connection.close(reason);
  }
}
