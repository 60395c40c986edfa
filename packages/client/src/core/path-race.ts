/**
 * A connection over the first of two paths that reaches the right node. The direct path has a head start; the relayed one is tried when
 * that has passed or the direct path has failed. The connection fails with the reason of the direct path once both have failed.
 */
import type { CancelTimer, Clock, Connection, ConnectionHandlers, ErrorCode, NodeIdentity } from '@kvorum/common';

interface PathHandlers {
  /** `mismatch` says who answered instead of the expected node. */
  readonly onOpen: (identity: NodeIdentity | undefined, mismatch: string | undefined) => void;
  readonly onFrame: ConnectionHandlers['onFrame'];
  readonly onClose: ConnectionHandlers['onClose'];
}

export interface Paths {
  direct(handlers: PathHandlers): Connection;
  /** Returns undefined if no relay is available now. */
  readonly relayed: ((handlers: PathHandlers) => Connection | undefined) | undefined;
  readonly headStartMs: number;
  onChosen(identity: NodeIdentity | undefined): void;
  /** The relayed path was chosen, and the direct one has turned out to work too. */
  onDirectPath(): void;
}

type PathName = 'direct' | 'relayed';

export class PathRace implements Connection {
  readonly remote: string;
  readonly #paths: Paths;
  readonly #handlers: ConnectionHandlers;
  readonly #cancelHeadStart: CancelTimer | undefined;
  readonly #dialling = new Map<PathName, Connection>();
  #chosen: Connection | undefined;
  #hasTriedRelay = false;
  #directFailure: { readonly reason: string; readonly code: ErrorCode | undefined } | undefined;

  constructor(clock: Clock, paths: Paths, handlers: ConnectionHandlers) {
    this.#paths = paths;
    this.#handlers = handlers;
    this.remote = this.#dial('direct')?.remote ?? '';
    this.#cancelHeadStart = paths.relayed && clock.setTimer(paths.headStartMs, () => this.#tryRelay());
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
    this.#cancelHeadStart?.();
    this.#abandon('direct', reason);
    this.#abandon('relayed', reason);
    this.#chosen?.close(reason);
  }

  #dial(path: PathName): Connection | undefined {
    const isDialling = (): boolean => this.#dialling.get(path) === connection;
    const connection: Connection | undefined = this.#paths[path]?.({
      onOpen: (identity, mismatch) => {
        if (!isDialling()) return;
        if (mismatch === undefined) return this.#onReached(path, identity);
        this.#abandon(path, mismatch);
        this.#onFailed(path, mismatch, undefined);
      },
      onFrame: (frame) => {
        if (this.#chosen === connection) this.#handlers.onFrame(frame);
      },
      onClose: (reason, code) => {
        if (this.#chosen === connection) return this.#handlers.onClose(reason, code);
        if (!isDialling()) return;
        this.#dialling.delete(path);
        this.#onFailed(path, reason, code);
      },
    });
    if (connection !== undefined) this.#dialling.set(path, connection);
    return connection;
  }

  #tryRelay(): void {
    this.#hasTriedRelay ||= this.#dial('relayed') !== undefined;
  }

  #onReached(path: PathName, identity: NodeIdentity | undefined): void {
    if (this.#chosen !== undefined) {
      this.#abandon(path, 'the address works');
      this.#paths.onDirectPath();
      return;
    }
    this.#cancelHeadStart?.();
    this.#chosen = this.#dialling.get(path);
    this.#dialling.delete(path);
    if (path === 'direct') this.#abandon('relayed', 'the address works');
    // The node may have started between the two dials.
    else if (!this.#dialling.has('direct')) this.#dial('direct');
    this.#paths.onChosen(identity);
    this.#handlers.onOpen();
  }

  #onFailed(path: PathName, reason: string, code: ErrorCode | undefined): void {
    if (this.#chosen !== undefined) return;
    if (path === 'direct') {
      this.#directFailure = { reason, code };
      this.#cancelHeadStart?.();
      this.#tryRelay();
    }
    if (this.#dialling.size === 0 && this.#directFailure !== undefined)
      this.#handlers.onClose(this.#directFailure.reason, this.#directFailure.code);
  }

  #abandon(path: PathName, reason: string): void {
    const connection = this.#dialling.get(path);
    this.#dialling.delete(path);
    connection?.close(reason);
  }
}
