/** Each of three members is asked for a write, and messages arrive in every order: in the end all have the latest. */
import type { NodeId, Versioned } from '@kvorum/common';
import { encodeUtf8 } from '@kvorum/common';
import { expect, it } from 'vitest';
import type { LastWriterWinsTypes, RegisterInput } from '../../src/index.ts';
import { defaultProtocolLimits, LastWriterWins } from '../../src/index.ts';
import type { Happening, SmallWorld } from '../all-orders.ts';
import { goThroughAllOrders, MessageNames } from '../all-orders.ts';
import { key } from './register-judge.ts';

const MEMBERS = [1, 2, 3];

class ThreeWriters implements SmallWorld {
  readonly #members = new Map(
    MEMBERS.map((self) => {
      const options = {
        self,
        members: MEMBERS,
        incarnation: 1,
        limits: { ...defaultProtocolLimits, forwardRoundsMax: 5 },
        recovered: undefined,
      };
      return [self, new LastWriterWins(options)];
    }),
  );
  readonly #names = new MessageNames();
  readonly #versions: number[] = [];
  #writers: readonly NodeId[] = MEMBERS;
  #packets: {
    readonly from: NodeId;
    readonly to: NodeId;
    readonly name: string;
    readonly message: LastWriterWinsTypes['message'];
  }[] = [];
  /** What the last read found. */
  #found: Versioned | undefined;

  possible(): Happening[] {
    const happenings: Happening[] = [
      ...this.#writers.map((member) => ({ member, name: 'write', happen: () => this.#write(member) })),
      ...this.#packets.map((packet) => ({
        member: packet.to,
        name: packet.name,
        happen: () => {
          this.#packets = this.#packets.filter((other) => other !== packet);
          this.#step(packet.to, { type: 'message', from: packet.from, message: packet.message });
        },
      })),
    ];
    if (happenings.length === 0) this.#checkAll();
    return happenings;
  }

  #write(member: NodeId): void {
    this.#writers = this.#writers.filter((other) => other !== member);
    const apply = (_: Versioned | undefined, version: number) => {
      this.#versions.push(version);
      return { next: { version, value: encodeUtf8(`of ${member}`) }, result: undefined };
    };
    this.#step(member, { type: 'operation', ticket: 1, operation: { key, kind: 'write', apply } });
  }

  #checkAll(): void {
    const latest = Math.max(...this.#versions);
    for (const member of MEMBERS) {
      const apply = (found: Versioned | undefined) => {
        this.#found = found;
        return { next: found, result: undefined };
      };
      this.#step(member, { type: 'operation', ticket: 2, operation: { key, kind: 'read', apply } });
      if (this.#found?.version !== latest) throw new Error(`${member} has ${this.#found?.version}, not ${latest}`);
    }
  }

  #step(id: NodeId, input: RegisterInput<LastWriterWinsTypes>): void {
    const { persist, send, sendAfterPersist } = this.#members.get(id)!.step([input]);
    for (const { to, message } of [...send, ...sendAfterPersist])
      this.#packets.push({ from: id, to, message, name: this.#names.next(id) });
    if (persist !== undefined) this.#step(id, { type: 'persisted', receipt: persist.receipt });
  }
}

it('last-writer-wins replicas converge on the latest write in every delivery order', () => {
  expect(goThroughAllOrders(() => new ThreeWriters())).toBeGreaterThan(100);
});
