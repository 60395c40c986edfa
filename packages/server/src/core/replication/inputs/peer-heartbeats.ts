/**
 * Decodes the heartbeats of a group's members. State: each member's last heartbeat, so that an unchanged one is not
 * decoded again.
 */
import type { NodeId } from '@kvorum/common';
import { decodeAll } from '@kvorum/common';
import { tryDecode } from '@kvorum/common/internal';
import type { LogCodec, LogTypes } from '@kvorum/consensus';

export class PeerHeartbeats<T extends LogTypes> {
  readonly #codec: LogCodec<T>;
  readonly #last = new Map<NodeId, { readonly body: Uint8Array; readonly heartbeat: T['heartbeat'] }>();

  constructor(codec: LogCodec<T>) {
    this.#codec = codec;
  }

  /** Throws a DecodeError for a malformed heartbeat. */
  read(from: NodeId, body: Uint8Array): T['heartbeat'] {
    let last = this.#last.get(from);
    if (last?.body !== body) {
      last = { body, heartbeat: decodeAll(body, this.#codec.readHeartbeat) };
      this.#last.set(from, last);
    }
    return last.heartbeat;
  }

  /** Whether the heartbeat tells the election the same as the one that was read last. */
  hasSameVote(from: NodeId, body: Uint8Array): boolean {
    const last = this.#last.get(from);
    if (last === undefined || last.body === body) return last !== undefined;
    const heartbeat = this.peek(from, body);
    return heartbeat !== undefined && this.#codec.isSameVote?.(last.heartbeat, heartbeat) === true;
  }

  /** Decodes a heartbeat without remembering it. Undefined for a malformed one. */
  peek(from: NodeId, body: Uint8Array): T['heartbeat'] | undefined {
    const last = this.#last.get(from);
    if (last?.body === body) return last.heartbeat;
    return tryDecode(() => decodeAll(body, this.#codec.readHeartbeat));
  }
}
