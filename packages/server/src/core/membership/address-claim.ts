/**
 * Tells a move from a copy. When the layout names another address for this node than the one it has, the node asks at that address. If a
 * process with the same identity answers there, that process is the node and this one is a duplicate. Otherwise the node has moved.
 *
 * A copy of a node that cannot be reached looks like a move. The peers then fence the earlier process if it returns.
 */
import type { Address, CancelTimer, Clock, Connection, Dialer, Layout, NodeId, Timings } from '@kvorum/common';
import { DecodeError, decodeReplies, encodeRequests, formatAddress, isSameAddress, nodeName } from '@kvorum/common';

interface ClaimPorts {
  readonly clock: Clock;
  readonly dialer: Dialer;
}

export class AddressClaim {
  readonly #ports: ClaimPorts;
  readonly #timings: Timings;
  readonly #own: Address;
  readonly #onDuplicate: (evidence: string) => void;
  /** The address that is being asked, or where no other process was found. */
  #checked: Address | undefined;
  #cancel: (() => void) | undefined;

  constructor(ports: ClaimPorts, timings: Timings, own: Address, onDuplicate: (evidence: string) => void) {
    this.#ports = ports;
    this.#timings = timings;
    this.#own = own;
    this.#onDuplicate = onDuplicate;
  }

  /** Returns whether the layout raises a new doubt. Then `onMoved` is called unless this process is a duplicate. */
  check(layout: Layout, self: NodeId, onMoved: () => void): boolean {
    const address = layout.nodes.find(({ id }) => id === self)?.address ?? this.#own;
    if (this.#checked !== undefined && isSameAddress(address, this.#checked)) return false;
    this.stop();
    this.#checked = isSameAddress(address, this.#own) ? undefined : address;
    if (this.#checked === undefined) return false;
    this.#askStatus(address, (status) => {
      const isSameNode = status?.['clusterId'] === layout.clusterId && status['node'] === self;
      // The other address may be an alias of this process.
      if (!isSameNode || status['address'] === formatAddress(this.#own)) onMoved();
      else this.#onDuplicate(`${nodeName(self)} at ${formatAddress(address)} still answers`);
    });
    return true;
  }

  stop(): void {
    this.#cancel?.();
  }

  #askStatus(address: Address, done: (status: Record<string, unknown> | undefined) => void): void {
    let isOver = false;
    const cancel = (): void => {
      isOver = true;
      cancelTimer();
      connection.close('the question is answered');
    };
    const settle = (frame?: Uint8Array): void => {
      if (isOver) return;
      cancel();
      done(frame && statusIn(frame));
    };
    const connection: Connection = this.#ports.dialer.dial(address, {
      onOpen: () => connection.send(encodeRequests([{ id: 1, body: { type: 'status' } }])),
      onFrame: settle,
      onClose: () => settle(),
    });
    const cancelTimer: CancelTimer = this.#ports.clock.setTimer(this.#timings.claimAnswerMsMax, () => settle());
    this.#cancel = cancel;
  }
}

function statusIn(frame: Uint8Array): Record<string, unknown> | undefined {
  try {
    const body = decodeReplies(frame)[0]?.body;
    return body?.type === 'status'
      ? ((JSON.parse(body.json) as Record<string, unknown> | null) ?? undefined)
      : undefined;
  } catch (error) {
    if (error instanceof DecodeError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

export function describeDuplicate(node: NodeId, evidence: string): string {
  return (
    `another process is node ${nodeName(node)} of this cluster (${evidence}), so this one stops. A data directory and its copy ` +
    'cannot both run. To move the node, stop the other process first; to copy a cluster, restore a backup into a new one'
  );
}
