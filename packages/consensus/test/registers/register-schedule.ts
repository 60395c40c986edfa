/**
 * One random run of members that keep one register: a seed decides what is asked, delivered, lost, repeated and
 * written, and who crashes.
 */
import type { NodeId } from '@kvorum/common';
import type {
  AbdTypes,
  BroadcastTypes,
  PaxosRegisterTypes,
  RegisterEffects,
  RegisterInput,
  RegisterOptions,
  RegisterTypes,
  ReplicatedRegisters,
} from '../../src/index.ts';
import { AtomicRegisters, defaultProtocolLimits, PaxosRegisters, TotalOrderBroadcast } from '../../src/index.ts';
import { Random } from '../random.ts';
import type { Asked, Seen } from './register-judge.ts';
import { key, RegisterJudge } from './register-judge.ts';

type Create<T extends RegisterTypes> = (options: RegisterOptions<T>) => ReplicatedRegisters<T>;

const PACKETS_MAX = 40;
const HEALING_ROUNDS_MAX = 50;
const weights = { deliver: 60, lose: 3, repeat: 4, write: 25, round: 3, ask: 8, crash: 1, restart: 6 };

interface Packet<T extends RegisterTypes> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: T['message'];
}

class Member<T extends RegisterTypes> {
  readonly id: NodeId;
  registers: ReplicatedRegisters<T> | undefined;
  incarnation = 0;
  /** What is not on disk yet, in order, and the messages that wait for it. */
  writes: RegisterEffects<T>[] = [];
  hardState: T['hardState'] | undefined;
  cell: T['cell'] | undefined;

  constructor(id: NodeId) {
    this.id = id;
  }

  /** The oldest write is on disk now. */
  write(): RegisterEffects<T> | undefined {
    const written = this.writes.shift();
    this.hardState = written?.persist?.hardState ?? this.hardState;
    this.cell = written?.persist?.cells[0]?.cell ?? this.cell;
    return written;
  }
}

class RegisterSchedule<T extends RegisterTypes> {
  readonly #create: Create<T>;
  readonly #random: Random;
  readonly #members: readonly Member<T>[];
  #packets: Packet<T>[] = [];
  #past: Packet<T>[] = [];
  #asked = 0;
  /** By ticket. */
  readonly #open = new Map<number, Asked & { readonly member: Member<T> }>();
  readonly #judge: RegisterJudge;

  constructor(create: Create<T>, kind: 'write' | 'change', ids: readonly NodeId[], seed: number) {
    this.#create = create;
    this.#judge = new RegisterJudge(kind);
    this.#random = new Random(seed);
    this.#members = ids.map((id) => new Member<T>(id));
    for (const member of this.#members) this.#start(member);
  }

  get answered(): number {
    return this.#judge.answered;
  }

  run(steps: number): void {
    for (let i = 0; i < steps; i += 1) this.#act(this.#random.weighted(weights), this.#random.pick(this.#members));
    for (const member of this.#members) if (member.registers === undefined) this.#start(member);
    for (const member of this.#members) this.#ask(member);
    for (let round = 0; this.#open.size > 0; round += 1) {
      if (round === HEALING_ROUNDS_MAX) throw new Error('operations stay unanswered');
      for (const member of this.#members) this.#step(member, { type: 'heartbeat-round', reached: this.#reached });
      while (this.#packets.length > 0 || this.#members.some(({ writes }) => writes.length > 0)) {
        this.#deliver(0);
        for (const member of this.#members) this.#write(member);
      }
    }
  }

  get #reached(): number {
    return this.#members.filter(({ registers }) => registers !== undefined).length;
  }

  #act(action: keyof typeof weights, member: Member<T>): void {
    const random = this.#random;
    while (this.#packets.length > PACKETS_MAX) this.#packets.splice(random.below(this.#packets.length), 1);
    switch (action) {
      case 'deliver':
        return this.#deliver(random.chance(0.6) ? 0 : random.below(this.#packets.length));
      case 'lose':
        return void this.#packets.splice(random.below(this.#packets.length), 1);
      case 'repeat':
        return void (this.#past.length > 0 && this.#packets.push(random.pick(this.#past)));
      case 'write':
        return this.#write(member);
      case 'round':
        return this.#step(member, { type: 'heartbeat-round', reached: this.#reached });
      case 'ask':
        return this.#ask(member);
      case 'crash':
        return this.#crash(member);
      case 'restart':
        return member.registers === undefined ? this.#start(member) : undefined;
    }
  }

  #start(member: Member<T>): void {
    const { hardState, cell } = member;
    member.incarnation += 1;
    member.registers = this.#create({
      self: member.id,
      members: this.#members.map(({ id }) => id),
      incarnation: member.incarnation,
      limits: { ...defaultProtocolLimits, forwardRoundsMax: 5 },
      recovered: hardState === undefined ? undefined : { hardState, cells: cell === undefined ? [] : [{ key, cell }] },
    });
  }

  /** A write under way may be on disk without anybody knowing. */
  #crash(member: Member<T>): void {
    if (this.#random.chance(0.5)) member.write();
    member.writes = [];
    member.registers = undefined;
    for (const [ticket, open] of this.#open) if (open.member === member) this.#open.delete(ticket);
  }

  #deliver(place: number): void {
    const [packet] = this.#packets.splice(place, 1);
    if (packet === undefined) return;
    this.#past = [...this.#past.slice(-PACKETS_MAX), packet];
    const { from, to, message } = packet;
    const member = this.#members.find(({ id }) => id === to);
    if (member !== undefined) this.#step(member, { type: 'message', from, message });
  }

  #write(member: Member<T>): void {
    const written = member.write();
    if (written === undefined) return;
    this.#send(member, written.sendAfterPersist);
    if (written.persist !== undefined) this.#step(member, { type: 'persisted', receipt: written.persist.receipt });
  }

  #step(member: Member<T>, input: RegisterInput<T>): void {
    if (member.registers === undefined) return;
    const effects = member.registers.step([input]);
    this.#send(member, effects.send);
    if (effects.persist !== undefined || effects.sendAfterPersist.length > 0) member.writes.push(effects);
    for (const outcome of effects.outcomes) {
      const asked = this.#open.get(outcome.ticket);
      if ('result' in outcome) this.#judge.onAnswer(asked, outcome.result as Seen);
      this.#open.delete(outcome.ticket);
    }
  }

  #send(member: Member<T>, messages: RegisterEffects<T>['send']): void {
    for (const { to, message } of messages) this.#packets.push({ from: member.id, to, message });
  }

  #ask(member: Member<T>): void {
    if (member.registers === undefined) return;
    this.#asked += 1;
    const asked = this.#judge.ask(this.#random.chance(0.5) ? 'read' : `${this.#asked}`);
    this.#open.set(this.#asked, { member, ...asked });
    this.#step(member, { type: 'operation', ticket: this.#asked, operation: asked.operation });
  }
}

/** Returns how many operations were answered; an error names the seed. */
export type RunRegister = (ids: readonly NodeId[], seed: number, steps: number) => number;

function runnerOf<T extends RegisterTypes>(kind: 'write' | 'change', create: Create<T>): RunRegister {
  return (ids, seed, steps) => {
    const schedule = new RegisterSchedule(create, kind, ids, seed);
    try {
      schedule.run(steps);
    } catch (cause) {
      throw new Error(`members ${ids.join(',')}, seed ${seed}: ${(cause as Error).message}`, { cause });
    }
    return schedule.answered;
  };
}

export const runRegister = {
  abd: runnerOf<AbdTypes>('write', (options) => new AtomicRegisters(options, { fastReads: true })),
  'abd-two-phase': runnerOf<AbdTypes>('write', (options) => new AtomicRegisters(options, { fastReads: false })),
  broadcast: runnerOf<BroadcastTypes>('write', (options) => new TotalOrderBroadcast(options, { asksForReads: true })),
  paxos: runnerOf<PaxosRegisterTypes>('change', (options) => new PaxosRegisters(options, 'coordinator')),
  'paxos-two-phase': runnerOf<PaxosRegisterTypes>('change', (options) => new PaxosRegisters(options, 'nobody')),
  'fast-paxos': runnerOf<PaxosRegisterTypes>('change', (options) => new PaxosRegisters(options, 'anyone')),
  'fast-paxos-uncoordinated': runnerOf<PaxosRegisterTypes>(
    'change',
    (options) => new PaxosRegisters(options, 'anyone', 'uncoordinated'),
  ),
};
