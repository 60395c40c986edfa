/**
 * Distinguishes a node that has moved from a copy of its data directory. When the layout names another address for this
 * node than the one it has, the node asks at that address. If a process with the same identity answers there, that
 * process is the node and this one is a duplicate. Otherwise the node has moved.
 *
 * A copy of a node that cannot be reached looks like a move. The peers then fence the earlier process if it returns.
 */
import type { Address, ErrorCode, Layout, Logger, NodeId, Timings } from '@kvorum/common';
import { decodeIdentityReply, encodeIdentityRequest, formatAddress, isSameAddress, nodeName } from '@kvorum/common';
import { EMBEDDED_ADDRESS } from '@kvorum/common/internal';
import type { NodeOptions } from '../node-options.ts';
import type { CallerPorts } from '../../cluster/peers/node-caller.ts';
import { callNode } from '../../cluster/peers/node-caller.ts';

interface ClaimPorts extends CallerPorts {
  readonly logger: Logger;
}

type Answer = ReturnType<typeof decodeIdentityReply>;

export class AddressClaim {
  readonly #ports: ClaimPorts;
  readonly #timings: Timings;
  readonly #ownAddress: Address;
  readonly #allowsCopies: boolean;
  readonly #onDuplicate: (evidence: string) => void;
  /** The address that is being asked, or where no other process was found. */
  #checkedAddress: Address | undefined;
  #hasMoved = false;
  #cancel: (() => void) | undefined;

  constructor(
    ports: ClaimPorts,
    timings: Timings,
    own: Pick<NodeOptions, 'address' | 'allowsCopies'>,
    onDuplicate: (evidence: string) => void,
  ) {
    this.#ports = ports;
    this.#timings = timings;
    this.#ownAddress = own.address;
    this.#allowsCopies = own.allowsCopies === true;
    this.#onDuplicate = onDuplicate;
  }

  /** Whether the cluster has decided a move to this process, and no later one. */
  get hasMoved(): boolean {
    return this.#hasMoved && this.#checkedAddress === undefined;
  }

  /**
   * Starts a check if the layout names another, unchecked address for this node, and returns whether it did. The check
   * calls `onVacant` unless this process is a duplicate.
   */
  check(layout: Layout, self: NodeId, onVacant: () => void): boolean {
    const address = layout.nodes.find(({ id }) => id === self)?.address ?? this.#ownAddress;
    if (this.#checkedAddress !== undefined && isSameAddress(address, this.#checkedAddress)) return false;
    this.stop();
    this.#hasMoved ||= this.#checkedAddress !== undefined;
    this.#checkedAddress = isSameAddress(address, this.#ownAddress) ? undefined : address;
    if (this.#checkedAddress === undefined) return false;
    // Nobody can be asked at the address of an opened directory.
    if (this.#allowsCopies || isSameAddress(address, EMBEDDED_ADDRESS)) {
      this.#cancel = this.#ports.clock.setTimer(0, onVacant);
      return true;
    }
    this.#ports.logger.info(
      `the layout has ${nodeName(self)} at ${formatAddress(address)}; checking that it no longer runs there`,
    );
    const deadlineMs = this.#ports.clock.monotonicMs() + this.#timings.claimRefusedMsMax;
    this.#askUntil(deadlineMs, address, (found) => {
      const isSameNode = found?.clusterId === layout.clusterId && found.node === self;
      // The other address may be an alias of this process.
      if (!isSameNode || found.address === formatAddress(this.#ownAddress)) onVacant();
      else this.#onDuplicate(`${nodeName(self)} at ${formatAddress(address)} still answers`);
    });
    return true;
  }

  stop(): void {
    this.#cancel?.();
  }

  /**
   * Retries until the deadline, because the original may be starting too, and for as long as it is at its connection
   * limit.
   */
  #askUntil(deadlineMs: number, address: Address, done: (found: Answer) => void): void {
    const { clock, logger } = this.#ports;
    const settle = (found: Answer, code?: ErrorCode): void => {
      if (code === 'busy') {
        const message = `the server at ${formatAddress(address)}, this node's former address, is at its connection limit; retrying the identity check`;
        logger.warn(message, { event: 'claim.waiting' });
      } else if (found !== undefined || clock.monotonicMs() >= deadlineMs) return done(found);
      this.#cancel = clock.setTimer(this.#timings.checkInRetryMs, () => this.#askUntil(deadlineMs, address, done));
    };
    this.#cancel = callNode(this.#ports, address, {
      name: 'identity check',
      timeoutMs: this.#timings.claimAnswerMsMax,
      request: encodeIdentityRequest,
      onReply: (frame) => settle(decodeIdentityReply(frame)),
      onFailure: (_, code) => settle(undefined, code),
      onTimeout: () => settle(undefined),
    });
  }
}

export function describeDuplicate(node: NodeId, evidence: string): string {
  return (
    `another process is node ${nodeName(node)} of this cluster (${evidence}), so this one stops. A data directory and its copy ` +
    'cannot both run. To move the node, stop the other process first; to copy a cluster, restore a backup into a new one'
  );
}
