/**
 * Three members that keep one register, of whom some are asked for something once; what they write is on disk at once.
 */
import type { NodeId } from '@kvorum/common';
import type { RegisterInput, RegisterOptions, RegisterTypes, ReplicatedRegisters } from '../../src/index.ts';
import { defaultProtocolLimits } from '../../src/index.ts';
import type { Happening, SmallWorld } from '../all-orders.ts';
import { firstOfLinks, MessageNames } from '../all-orders.ts';
import type { Asked, Seen } from './register-judge.ts';
import { RegisterJudge } from './register-judge.ts';

const MEMBERS = [1, 2, 3];

export interface Question {
  readonly member: NodeId;
  /** `read`, or the name of a write or change. */
  readonly name: string;
}

export class SmallRegisters<T extends RegisterTypes> implements SmallWorld {
  readonly #members: ReadonlyMap<NodeId, ReplicatedRegisters<T>>;
  readonly #judge: RegisterJudge;
  readonly #names = new MessageNames();
  #questions: readonly Question[];
  #answered = 0;
  readonly #linksKeepOrder: boolean;
  /** By ticket, which is the member. */
  readonly #asked = new Map<number, Asked>();
  #packets: { readonly from: NodeId; readonly to: NodeId; readonly message: T['message']; readonly name: string }[] =
    [];

  constructor(
    create: (options: RegisterOptions<T>) => ReplicatedRegisters<T>,
    kind: 'write' | 'change',
    questions: readonly Question[],
    linksKeepOrder = true,
  ) {
    this.#linksKeepOrder = linksKeepOrder;
    this.#judge = new RegisterJudge(kind);
    this.#questions = questions;
    this.#members = new Map(
      MEMBERS.map((self) => {
        return [
          self,
          create({
            self,
            members: MEMBERS,
            incarnation: 1,
            limits: { ...defaultProtocolLimits, forwardRoundsMax: 5 },
            recovered: undefined,
          }),
        ];
      }),
    );
    for (const member of MEMBERS) this.#step(member, { type: 'heartbeat-round', reached: MEMBERS.length });
  }

  /** How many were answered. */
  get answered(): number {
    return this.#answered;
  }

  possible(): Happening[] {
    const questions = this.#questions.map((question) => ({
      member: question.member,
      // What was answered before it limits what it may be answered.
      name: `${question.name} after ${this.#judge.newest.version}`,
      happen: () => this.#ask(question),
    }));
    const messages = (this.#linksKeepOrder ? firstOfLinks(this.#packets) : this.#packets).map((packet) => ({
      member: packet.to,
      name: packet.name,
      happen: () => {
        this.#packets = this.#packets.filter((other) => other !== packet);
        this.#step(packet.to, { type: 'message', from: packet.from, message: packet.message });
      },
    }));
    return [...questions, ...messages];
  }

  #ask(question: Question): void {
    this.#questions = this.#questions.filter((other) => other !== question);
    const asked = this.#judge.ask(question.name);
    this.#asked.set(question.member, asked);
    this.#step(question.member, { type: 'operation', ticket: question.member, operation: asked.operation });
  }

  #step(id: NodeId, input: RegisterInput<T>): void {
    const { persist, send, sendAfterPersist, outcomes } = this.#members.get(id)!.step([input]);
    for (const outcome of outcomes) {
      if ('result' in outcome) this.#answered += 1;
      if ('result' in outcome) this.#judge.onAnswer(this.#asked.get(outcome.ticket), outcome.result as Seen);
    }
    for (const { to, message } of [...send, ...sendAfterPersist]) {
      this.#packets.push({ from: id, to, message, name: this.#names.next(id) });
    }
    if (persist !== undefined) this.#step(id, { type: 'persisted', receipt: persist.receipt });
  }
}
