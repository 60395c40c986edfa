/** What total-order broadcast waits for. */
import { expect, it } from 'vitest';
import type { BroadcastTypes, RegisterEffects, RegisterInput, RegisterPersist } from '../../src/index.ts';
import { defaultProtocolLimits, TotalOrderBroadcast } from '../../src/index.ts';
import { RegisterJudge } from './register-judge.ts';

type Effects = RegisterEffects<BroadcastTypes>;
type Persist = RegisterPersist<BroadcastTypes>;

/** Three members whose messages go to those that are named. */
class Trio {
  readonly #judge = new RegisterJudge('write');
  readonly #members = new Map([1, 2, 3].map((id) => [id, this.#create(id)]));
  readonly #disks = new Map<number, Persist[]>();
  readonly answered: number[] = [];

  #create(self: number, recovered?: Persist): TotalOrderBroadcast {
    const { hardState, cells = [] } = recovered ?? {};
    const options = {
      self,
      members: [1, 2, 3],
      incarnation: 1,
      limits: { ...defaultProtocolLimits, forwardRoundsMax: 5 },
    };
    const disk = hardState === undefined ? undefined : { hardState, cells };
    return new TotalOrderBroadcast({ ...options, recovered: disk }, { asksForReads: false });
  }

  ask(member: number, name: string, reached: readonly number[]): void {
    const { operation } = this.#judge.ask(name);
    this.#step(member, { type: 'operation', ticket: member, operation }, reached);
  }

  /** What was lost is noticed. */
  heartbeatRounds(): void {
    const all = [1, 2, 3];
    for (const member of [...all, ...all]) this.#step(member, { type: 'heartbeat-round', reached: all.length }, all);
  }

  restart(member: number): void {
    const writes = this.#disks.get(member) ?? [];
    const hardState = writes.findLast((write) => write.hardState !== undefined)?.hardState;
    const cells = writes.flatMap((write) => write.cells).slice(-1);
    this.#members.set(member, this.#create(member, { hardState, cells, receipt: 0 }));
  }

  #step(id: number, input: RegisterInput<BroadcastTypes>, reached: readonly number[]): void {
    const effects = this.#members.get(id)?.step([input]) as Effects;
    this.answered.push(...effects.outcomes.map(({ ticket }) => ticket));
    if (effects.persist !== undefined) {
      this.#disks.set(id, [...(this.#disks.get(id) ?? []), effects.persist]);
      this.#step(id, { type: 'persisted', receipt: effects.persist.receipt }, reached);
    }
    for (const { to, message } of [...effects.send, ...effects.sendAfterPersist]) {
      if (reached.includes(to)) this.#step(to, { type: 'message', from: id, message }, reached);
    }
  }
}

it('a write waits for every member', () => {
  const trio = new Trio();
  trio.ask(1, 'a', [1, 2]);
  expect(trio.answered).toEqual([]);
  trio.heartbeatRounds();
  expect(trio.answered).toEqual([1]);
});

it("a restarted member serves no read until it has heard the other members' progress", () => {
  const trio = new Trio();
  trio.ask(1, 'a', [1, 2, 3]);
  trio.ask(1, 'read', []);
  expect(trio.answered).toEqual([1, 1]);
  trio.restart(1);
  trio.ask(1, 'read', []);
  expect(trio.answered).toEqual([1, 1]);
  trio.heartbeatRounds();
  expect(trio.answered).toEqual([1, 1, 1]);
});
