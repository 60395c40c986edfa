/**
 * Eventually consistent registers: a member answers from its own copy and replicates writes asynchronously, and the
 * highest timestamp wins. A member waits only for its own disk, so it also serves when it is isolated. An acknowledged
 * write is lost if another member, whose clock is ahead, has written the key.
 *
 * Anti-entropy: in each heartbeat round, a member sends one other member a hash of each bucket of keys, and gets back
 * the buckets that differ. So the members converge even if messages are lost or a member fails permanently.
 *
 * State: the cells. Invariant: a member's timestamp for a key never decreases.
 *
 * Papers: Johnson and Thomas, "The Maintenance of Duplicate Databases" (RFC 677, 1975); for anti-entropy, Demers and
 * others, "Epidemic Algorithms for Replicated Database Maintenance" (PODC 1987), section 1.3.
 */
import type { NodeId, Reader, Writer } from '@kvorum/common';
import { FRAME_BYTES_MAX, murmur3, readKind, Writer as Bytes } from '@kvorum/common';
import type { Cell } from '../abd/messages.ts';
import { emptyCell, readCell, writeCell } from '../abd/messages.ts';
import { invariant } from '@kvorum/common/internal';
import { RegisterMember, UNSEEN } from '../registers/register-member.ts';
import type { Reserved } from '../registers/timestamp.ts';
import { reservedCodec, ReservingClock } from '../registers/timestamp.ts';
import type { RegisterCodec, RegisterOperation, RegisterOptions, RegisterOutcome } from '../replicated-registers.ts';

export type LastWriterWinsMessage =
  /** Asks the receiver to store the cell, unless it has a later one. */
  | { readonly type: 'store'; readonly key: Uint8Array; readonly cell: Cell }
  /** The hashes of the sender's buckets. The receiver answers with its cells in the buckets that differ. */
  | { readonly type: 'compare'; readonly hashes: readonly number[] };

export interface LastWriterWinsTypes {
  readonly message: LastWriterWinsMessage;
  readonly hardState: Reserved;
  readonly cell: Cell;
}

const messageKinds = ['store', 'compare'] as const;
/** The number of buckets that keys are hashed into. */
const PARTS = 64;

export const lastWriterWinsCodec: RegisterCodec<LastWriterWinsTypes> = {
  writeMessage(writer: Writer, message) {
    writer.u8(messageKinds.indexOf(message.type));
    if (message.type === 'compare') writer.list(message.hashes, (w, hash) => void w.uint(hash));
    else writeCell(writer.bytes(message.key), message.cell);
  },
  readMessage(reader: Reader) {
    const type = readKind(reader, messageKinds);
    if (type === 'compare') return { type, hashes: reader.list(PARTS, (r) => r.uint()) };
    return { type, key: reader.bytes(FRAME_BYTES_MAX), cell: readCell(reader) };
  },
  ...reservedCodec,
  writeCell,
  readCell,
};

interface Written {
  readonly receipt: number;
  readonly outcome: RegisterOutcome;
}

export class LastWriterWins extends RegisterMember<LastWriterWinsTypes> {
  readonly #others: readonly NodeId[];
  readonly #clock: ReservingClock;
  /**
   * For each bucket, the sum of the hashes of its keys and their tags. A sum does not depend on the order of arrival.
   */
  readonly #hashes = new Array<number>(PARTS).fill(0);
  /** Writes of clients that are not on disk yet. */
  #written: Written[] = [];
  #rounds = 0;

  constructor(options: RegisterOptions<LastWriterWinsTypes>) {
    super(options, emptyCell);
    const { self, members, recovered } = options;
    this.#others = members.filter((member) => member !== self);
    this.#clock = new ReservingClock(self, recovered?.hardState, (reserved) => this.cells.setHardState(reserved));
    for (const [key, cell] of this.cells.entries()) {
      this.#clock.see(cell.tag);
      this.#count(key, cell, 1);
    }
  }

  protected override onPersisted(receipt: number): void {
    this.outcomes.push(...this.#written.filter((one) => one.receipt <= receipt).map(({ outcome }) => outcome));
    this.#written = this.#written.filter((one) => one.receipt > receipt);
  }

  protected onHeartbeatRound(): void {
    const other = this.#others[this.#rounds % this.#others.length];
    this.#rounds += 1;
    if (other !== undefined) this.mailbox.send(other, { type: 'compare', hashes: [...this.#hashes] });
  }

  protected serve(ticket: number, operation: RegisterOperation): void {
    const { key, kind } = operation;
    invariant(kind !== 'change', 'two members may change a value at the same time, and one change is lost');
    if (kind === 'read') {
      const { tag, value } = this.cells.get(key).cell;
      this.outcomes.push({ ticket, result: operation.apply(value && { version: tag, value }, tag).result });
      return;
    }
    const tag = this.#clock.next();
    const { next, result } = operation.apply(UNSEEN, tag);
    const cell = { tag, value: next?.value };
    const receipt = this.#keep(key, cell);
    this.#written.push({ receipt, outcome: { ticket, result } });
    for (const other of this.#others) this.mailbox.send(other, { type: 'store', key, cell }, receipt);
  }

  protected onMessage(from: NodeId, message: LastWriterWinsMessage): void {
    if (message.type === 'compare') this.#sendWhatDiffers(from, message.hashes);
    else if (this.#clock.see(message.cell.tag) && message.cell.tag > this.cells.get(message.key).cell.tag) {
      this.#keep(message.key, message.cell);
    }
  }

  /** Repairs one direction only. The other direction is repaired when this member sends its own hashes. */
  #sendWhatDiffers(to: NodeId, hashes: readonly number[]): void {
    let bytes = 0;
    if (this.#hashes.every((hash, part) => hash === hashes[part])) return;
    for (const [key, cell] of this.cells.entries()) {
      const part = partOf(key);
      if (this.#hashes[part] === hashes[part]) continue;
      this.mailbox.send(to, { type: 'store', key, cell }, this.cells.get(key).receipt);
      bytes += key.length + (cell.value?.length ?? 0);
      if (bytes > this.options.limits.repairBytesMax) return;
    }
  }

  #keep(key: Uint8Array, cell: Cell): number {
    const { cell: before } = this.cells.get(key);
    if (before.tag > 0) this.#count(key, before, -1);
    this.#count(key, cell, 1);
    return this.cells.set(key, cell);
  }

  #count(key: Uint8Array, { tag }: Cell, sign: 1 | -1): void {
    const part = partOf(key);
    const hash = murmur3(new Bytes().bytes(key).uint(tag).finish());
    this.#hashes[part] = ((this.#hashes[part] ?? 0) + sign * hash) >>> 0;
  }
}

function partOf(key: Uint8Array): number {
  return murmur3(key) % PARTS;
}
