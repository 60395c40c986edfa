/**
 * Turns the frames between honest nodes into frames with boundary and inconsistent values.
 *
 * State: the running checksum of each snapshot transfer, so that a changed part and its successors still pass the
 * receiver's check.
 */
import { Writer } from '@kvorum/common';
import type { PeerMessage, PeerMessageOf } from '../../src/core/index.ts';
import { decodePeerFrame, writePeerMessage } from '../../src/core/index.ts';
import { checksumAfter } from '../../src/core/hosting/transfer/parts.ts';
import type { Mutator } from './mutator.ts';
import { attempt } from './mutator.ts';
import { heartbeatCodec, messageCodec, proofCodec } from './samples.ts';

/** Frequent messages are changed seldom, so that the cluster makes progress and sends the rare ones. */
const ONE_IN: Partial<Record<PeerMessage['type'], number>> = {
  commits: 400,
  'heartbeat-request': 400,
  'heartbeat-reply': 100,
  replica: 25,
};
const RARE_ONE_IN = 3;

export class PeerTamperer {
  readonly #mutator: Mutator;
  readonly #checksums = new Map<string, number>();

  constructor(mutator: Mutator) {
    this.#mutator = mutator;
  }

  /** Changes some messages of the frame, and appends the forged ones. */
  tamper(frame: Uint8Array, forged: readonly PeerMessage[]): Uint8Array {
    const mutator = this.#mutator;
    const writer = new Writer();
    for (const message of decodePeerFrame(frame))
      writer.raw(this.#encode(message, mutator.oneIn(ONE_IN[message.type] ?? RARE_ONE_IN)));
    for (const message of forged) writer.raw(this.#encode(message, !mutator.oneIn(4)));
    return mutator.oneIn(200) ? mutator.noise.mutate(writer.finish()) : writer.finish();
  }

  #encode(message: PeerMessage, isChanged: boolean): Uint8Array {
    const encode = (each: PeerMessage): Uint8Array => {
      const writer = new Writer();
      writePeerMessage(writer, each.type === 'snapshot-part' ? this.#withChecksum(each) : each);
      return writer.finish();
    };
    return (isChanged ? attempt(() => encode(this.#mutate(message))) : undefined) ?? encode(message);
  }

  #mutate(message: PeerMessage): PeerMessage {
    const mutator = this.#mutator;
    if (mutator.oneIn(8)) return mutator.mutate(message);
    switch (message.type) {
      case 'replica':
        return { ...message, body: mutator.mutateEncoded(message.body, messageCodec) };
      case 'heartbeat-reply': {
        const groups = message.groups.map(({ group, body }) => ({
          group,
          body: mutator.mutateEncoded(body, heartbeatCodec),
        }));
        return { ...message, groups };
      }
      case 'snapshot-part':
        return message.records.length === 0
          ? { ...message, proof: mutator.mutateEncoded(message.proof, proofCodec) }
          : { ...message, records: mutator.mutate(message.records) };
      default:
        return mutator.mutate(message);
    }
  }

  #withChecksum(part: PeerMessageOf<'snapshot-part'>): PeerMessage {
    const name = (number: number): string => `${part.group} ${part.transfer} ${number}`;
    const checksum = checksumAfter(this.#checksums.get(name(part.part - 1)) ?? 0, part.records);
    this.#checksums.set(name(part.part), checksum);
    return { ...part, checksum };
  }
}
