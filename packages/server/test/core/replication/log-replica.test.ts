import type { GroupReply, GroupRequest, Limits, Reader, Settings } from '@kvorum/common';
import {
  decodeCommands,
  DecodeError,
  encodeCommands,
  encodeGets,
  MetricsRegistry,
  settingsWith,
  Writer,
} from '@kvorum/common';
import type { Effects, Entry, Input, LogLimits, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { entryBytes, InvariantViolation } from '@kvorum/consensus';
import { MemoryLogStorage } from '@kvorum/testing';
import { describe, expect, it, vi } from 'vitest';
import { add, b, put, seatOf, text } from '@kvorum/test-support/core/values';
import type { ReplicaEffects, ReplicaInput } from '../../../src/core/index.ts';
import { CorruptRecord, decodeBatch, encodeBatch, UnknownFormat } from '../../../src/core/index.ts';
import type { LogProtocol } from '../../../src/core/replication/log-protocol.ts';
import type { ReadBudget } from '../../../src/core/messages/read-budget.ts';
import { OVER_BUDGET } from '../../../src/core/messages/read-budget.ts';
import { LogReplica } from '../../../src/core/replication/log-replica.ts';
import type { ApplyContext } from '../../../src/core/state/state-machine.ts';
import { ColdStorage } from '../cold-storage.ts';

/** Everything that the log has of its own is a text. */
interface TextTypes extends LogTypes {
  readonly message: string;
  readonly hardState: string;
  readonly receipt: number;
  readonly heartbeat: string;
  readonly proof: string;
}

type LogEffects = Effects<TextTypes>;

/** A replicated log that does as it is told. */
class ScriptedLog implements ReplicatedLog<TextTypes> {
  readonly steps: (readonly Input<TextTypes>[])[] = [];
  /** What the next steps answer, in order; nothing afterwards. */
  readonly answers: ((inputs: readonly Input<TextTypes>[]) => Partial<LogEffects>)[] = [];
  leading = false;
  hasQuorum = false;
  seesLeader = false;
  term = { number: 0, node: 0 };
  decidedIndex = 0;
  applicableIndex = 0;
  compactedIndex = 0;
  logBytes = 0;
  log: Entry[] = [];

  get logLength(): number {
    return this.log.length;
  }

  step(inputs: readonly Input<TextTypes>[]): LogEffects {
    this.steps.push(inputs);
    const nothing = { persist: undefined, send: [], sendAfterPersist: [], proposals: [], reads: [], events: [] };
    return { ...nothing, ...this.answers.shift()?.(inputs) };
  }

  heartbeat(): string {
    return 'beat';
  }

  snapshotProof(): string {
    return 'proof';
  }

  isPlausible(): boolean {
    return true;
  }

  entries(from: number, to: number): readonly Entry[] {
    return this.log.slice(from, to);
  }
}

const writeText = (writer: Writer, value: string): void => void writer.text(value);
const readText = (reader: Reader): string => reader.text(100);

class Rig {
  readonly log = new ScriptedLog();
  readonly stateStorage = new ColdStorage();
  readonly logStorage = new MemoryLogStorage();
  readonly requests = new Map<number, GroupRequest>();
  readonly abandoned = new Set<number>();
  readonly protocol: LogProtocol<TextTypes> = {
    name: 'texts',
    format: 3,
    codec: {
      writeMessage: writeText,
      readMessage: readText,
      entriesIn: (text) => (text.startsWith('entry') ? [{ kind: 'command', payload: b(text) }] : []),
      writeHardState: writeText,
      readHardState: readText,
      writeHeartbeat: writeText,
      readHeartbeat: readText,
      writeProof: writeText,
      readProof: readText,
    },
    create: ({ recovered, limits }) => {
      this.logLimits = limits;
      this.recovered = recovered;
      return this.log;
    },
  };
  recovered: Parameters<LogProtocol<TextTypes>['create']>[0]['recovered'];
  logLimits: LogLimits | undefined;
  partitions = 12;
  readonly settings: Settings;
  replica: LogReplica<TextTypes>;
  readonly metrics = new MetricsRegistry();
  readonly budgets = new Map<number, ReadBudget>();
  nowMs = 0;
  /** What each look at the clock takes. */
  lookMs = 0;
  wakes = 0;
  #ticket = 0;

  constructor(limits: Partial<Limits> = {}) {
    this.settings = settingsWith({ limits });
    this.logStorage.commits.immediate = true;
    this.stateStorage.commits.immediate = true;
    this.replica = this.open();
  }

  open(protocol = this.protocol): LogReplica<TextTypes> {
    const { logStorage, stateStorage, settings, metrics } = this;
    const clock = { monotonicMs: () => (this.nowMs += this.lookMs) };
    const awaited = (ticket: number): GroupRequest | undefined =>
      this.abandoned.has(ticket) ? undefined : this.requests.get(ticket);
    const budgetOf = (ticket: number): ReadBudget | undefined => this.budgets.get(ticket);
    this.replica = new LogReplica(
      protocol,
      seatOf(1, {
        logStorage,
        stateStorage,
        settings,
        metrics,
        clock,
        awaited,
        budgetOf,
        partitions: () => this.partitions,
        wake: () => (this.wakes += 1),
      }),
    );
    return this.replica;
  }

  step(...inputs: readonly ReplicaInput[]): ReplicaEffects {
    for (const input of inputs) if (input.type === 'request') this.requests.set(input.ticket, input.request);
    return this.replica.step(inputs, this.nowMs);
  }

  request(request: GroupRequest): ReplicaInput {
    this.#ticket += 1;
    return { type: 'request', ticket: this.#ticket, request };
  }

  put(value: string): ReplicaInput {
    const head = { type: 'execute', group: 1, session: 0, floor: 0, after: 0 } as const;
    return this.request({ ...head, commands: encodeCommands([{ sequence: 0, command: put('k', value) }]) });
  }

  read(): ReplicaInput {
    return this.request({ type: 'read', group: 1, query: { type: 'get', key: b('k') } });
  }

  /** The log takes what is proposed and decides it at once. */
  decide(): void {
    this.log.answers.push((inputs) => {
      const proposals: { ticket: number; index: number }[] = [];
      for (const input of inputs) {
        if (input.type !== 'propose') continue;
        proposals.push({ ticket: input.ticket, index: this.log.log.length });
        this.log.log.push(input.entry);
      }
      this.log.decidedIndex = this.log.log.length;
      this.log.applicableIndex = this.log.log.length;
      return { proposals };
    });
  }

  lead(): this {
    Object.assign(this.log, { leading: true, hasQuorum: true, seesLeader: true, term: { number: 5, node: 1 } });
    return this;
  }
}

const replies = ({ outcomes }: ReplicaEffects): [ticket: number, what: unknown][] =>
  outcomes.map(({ ticket, reply }) => [ticket, reply.type === 'refused' ? reply.code : reply.type]);

describe('writes', () => {
  it('of one step share an entry, which is answered once it is applied', () => {
    const rig = new Rig().lead();
    rig.decide();
    const { outcomes, events } = rig.step(rig.put('a'), rig.put('b'), rig.request({ type: 'open-session', group: 1 }));
    expect(rig.log.log).toHaveLength(1);
    expect(outcomes.map(({ reply }: { reply: GroupReply }) => reply)).toEqual([
      { type: 'results', results: [{ type: 'written', version: 1 }], served: { node: 1, ballot: 5, revision: 3 } },
      { type: 'results', results: [{ type: 'written', version: 2 }], served: { node: 1, ballot: 5, revision: 3 } },
      { type: 'session', session: 3, served: { node: 1, ballot: 5, revision: 3 } },
    ]);
    expect(events).toEqual([{ type: 'applied' }]);
    expect(rig.replica.applied.query({ type: 'get', key: b('k') })).toMatchObject({ found: { value: b('b') } });
  });

  it('record the duration of their apply stage as a metric', () => {
    const rig = new Rig().lead();
    rig.decide();
    rig.lookMs = 4;
    rig.step(rig.put('a'));
    expect(rig.metrics.quantile('stage_duration_seconds', 1, { stage: 'apply' })).toBeCloseTo(0.004, 3);
  });

  it('are split into entries at the command limit, and the first entry carries all elapsed time', () => {
    const rig = new Rig({ entryCommandsMax: 2 }).lead();
    rig.step();
    rig.nowMs = 150;
    rig.decide();
    rig.step(...['a', 'b', 'c', 'd', 'e'].map((value) => rig.put(value)));
    const batches = rig.log.log.map(({ payload }) => decodeBatch(payload));
    expect(batches.map(({ commands }) => commands.length)).toEqual([2, 2, 1]);
    expect(batches.map(({ elapsedMs, outageMs }) => [elapsedMs, outageMs])).toEqual([
      [150, 0],
      [0, 0],
      [0, 0],
    ]);
  });

  it('record the time without a quorum as outageMs in their entry', () => {
    const rig = new Rig().lead();
    rig.log.hasQuorum = false;
    rig.step();
    rig.nowMs = 400;
    rig.log.hasQuorum = true;
    rig.step();
    rig.nowMs = 500;
    rig.decide();
    rig.step(rig.put('a'));
    expect(rig.log.log.map(({ payload }) => decodeBatch(payload))).toMatchObject([{ elapsedMs: 500, outageMs: 400 }]);
  });

  it('count their elapsed time from the installation of a snapshot', () => {
    const rig = new Rig();
    rig.nowMs = 400;
    rig.step({ type: 'snapshot-installed' });
    rig.lead().nowMs = 430;
    rig.decide();
    rig.step(rig.put('a'));
    expect(rig.log.log.map(({ payload }) => decodeBatch(payload).elapsedMs)).toEqual([30]);
  });

  it('carry no elapsed time until the replica leads, because adopted entries may already include it', () => {
    const rig = new Rig();
    rig.nowMs = 400;
    rig.decide();
    rig.step(rig.put('a'));
    rig.lead().nowMs = 430;
    rig.decide();
    rig.step(rig.put('b'));
    expect(rig.log.log.map(({ payload }) => decodeBatch(payload).elapsedMs)).toEqual([0, 30]);
  });

  it('are not applied while a snapshot replaces the stored state', () => {
    const rig = new Rig().lead();
    expect(rig.replica.applied.beginReplacement(5, new Writer().text('proof').finish())).toBe(true);
    rig.decide();
    rig.step(rig.put('a'));
    expect(rig.replica.describe()).toMatchObject({ decidedIndex: 1, appliedIndex: 0 });
  });

  it("charge their expiry work to the turn's apply budget", () => {
    const rig = new Rig({ applyBytesPerTurnMax: 1000 });
    const payload = encodeBatch({ elapsedMs: 1, outageMs: 0, commands: [] });
    const expire = vi.fn((context: ApplyContext) => (context.workBytes += 600));
    const seat = seatOf(1, { settings: rig.settings });
    const createMachine: typeof seat.createMachine = (...args) =>
      Object.assign(seat.createMachine(...args), { expire });
    const replica = new LogReplica(rig.protocol, { ...seat, createMachine });
    Object.assign(rig.log, {
      log: new Array<Entry>(5).fill({ kind: 'command', payload }),
      decidedIndex: 5,
      applicableIndex: 5,
    });
    expect(replica.step([], 0).again).toBe(true);
    expect(expire).toHaveBeenCalledTimes(2);
  });

  it("count their elapsed time from the arrival of another proposer's entries", () => {
    const rig = new Rig();
    rig.nowMs = 400;
    const entry: Entry = { kind: 'command', payload: encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [] }) };
    rig.log.log.push(entry);
    const persist = { hardState: 'h', compactedIndex: undefined, append: { from: 0, entries: [entry] }, receipt: 1 };
    rig.log.answers.push(() => ({ persist }));
    rig.step({ type: 'message', from: 2, body: new Uint8Array([1, 0x61]) });
    rig.lead().nowMs = 430;
    rig.decide();
    rig.step(rig.put('a'));
    expect(decodeBatch(rig.log.log[1]?.payload ?? b('')).elapsedMs).toBe(30);
  });

  it.each([
    ['not-leader', 'not-leader'],
    ['no-quorum', 'unavailable'],
    ['stopped', 'unavailable'],
  ] as const)('that the log refuses as %s fail with the matching error code', (refusal, code) => {
    const rig = new Rig();
    rig.log.answers.push((inputs) => ({
      proposals: inputs.flatMap((input) => (input.type === 'propose' ? [{ ticket: input.ticket, refusal }] : [])),
    }));
    expect(replies(rig.step(rig.put('a'), rig.put('b')))).toEqual([
      [1, code],
      [2, code],
    ]);
  });

  it.each(['stepped-down', 'quorum-lost'] as const)('in flight fail with outcome-unknown after a %s event', (type) => {
    const rig = new Rig().lead();
    rig.log.answers.push((inputs) => ({
      proposals: inputs.flatMap((input) => (input.type === 'propose' ? [{ ticket: input.ticket, index: 0 }] : [])),
    }));
    expect(replies(rig.step(rig.put('a')))).toEqual([]);
    const event = { type, term: { number: 5, node: 1 } } as const;
    // What stands there now was decided in the same step, and is another one's.
    rig.log.log = [{ kind: 'command', payload: encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [] }) }];
    rig.log.answers.push(() => {
      rig.log.decidedIndex = 1;
      rig.log.applicableIndex = 1;
      return { events: [event] };
    });
    const effects = rig.step();
    expect(replies(effects)).toEqual([[1, 'outcome-unknown']]);
    expect(effects.events).toEqual([event, { type: 'applied' }]);
    expect(replies(rig.step())).toEqual([]);
  });

  it('above a limit are refused as busy, until others are answered', () => {
    const rig = new Rig({ pendingCommandsPerGroupMax: 2 }).lead();
    rig.log.answers.push((inputs) => ({
      proposals: inputs.flatMap((input) => (input.type === 'propose' ? [{ ticket: input.ticket, index: 0 }] : [])),
    }));
    expect(replies(rig.step(rig.put('a'), rig.put('b'), rig.put('c')))).toEqual([[3, 'busy']]);
    expect(replies(rig.step(rig.put('d')))).toEqual([[4, 'busy']]);
    const [propose] = rig.log.steps[0]?.filter((input) => input.type === 'propose') ?? [];
    if (propose?.type === 'propose') rig.log.log.push(propose.entry);
    Object.assign(rig.log, { decidedIndex: 1, applicableIndex: 1 });
    expect(replies(rig.step())).toEqual([
      [1, 'results'],
      [2, 'results'],
    ]);
    rig.decide();
    expect(replies(rig.step(rig.put('e')))).toEqual([[5, 'results']]);
  });

  it("beyond the turn's apply budget are applied over several steps", () => {
    const rig = new Rig({ applyBytesPerTurnMax: 1 }).lead();
    const entry = { kind: 'command', payload: encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [] }) } as const;
    rig.log.log = [entry, entry, entry];
    Object.assign(rig.log, { decidedIndex: 3, applicableIndex: 3 });
    const steps = [0, 1, 2, 3].map(() => {
      const { again } = rig.step();
      return { again, isBehind: rig.replica.applied.isBehind, applied: rig.replica.describe()['appliedIndex'] };
    });
    expect(steps).toEqual([
      { again: true, isBehind: true, applied: 1 },
      { again: true, isBehind: true, applied: 2 },
      { again: false, isBehind: false, applied: 3 },
      { again: false, isBehind: false, applied: 3 },
    ]);
  });

  it('are applied in smaller batches when the group has a smaller share of the turn', () => {
    const entry = { kind: 'command', payload: encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [] }) } as const;
    const appliedAtOnce = (share: number): unknown => {
      const rig = new Rig({ applyBytesPerTurnMax: 10 * entryBytes(entry) }).lead();
      rig.log.log = Array.from({ length: 20 }, () => entry);
      Object.assign(rig.log, { decidedIndex: 20, applicableIndex: 20 });
      rig.replica.step([], 0, share);
      return rig.replica.describe()['appliedIndex'];
    };
    expect([1, 1 / 2, 1 / 5, 1 / 100].map(appliedAtOnce)).toEqual([11, 6, 3, 1]);
  });

  it('are refused as busy while the unflushed bytes exceed their limit', () => {
    const rig = new Rig({ unflushedBytesMax: 1 }).lead();
    rig.decide();
    rig.step(rig.put('a'));
    expect(replies(rig.step(rig.put('b')))).toEqual([[2, 'busy']]);
    rig.replica.applied.startFlush()?.flushed();
    rig.decide();
    expect(replies(rig.step(rig.put('c')))).toEqual([[3, 'results']]);
  });

  it('count as unflushed bytes until a snapshot begins to replace the state', () => {
    const rig = new Rig({ unflushedBytesMax: 1 }).lead();
    expect(rig.replica.applied.unflushedBytes).toBe(0);
    rig.decide();
    rig.step(rig.put('a'));
    expect(rig.replica.applied.unflushedBytes).toBeGreaterThan(0);
    expect(rig.replica.applied.beginReplacement(9, rig.replica.applied.snapshotProof())).toBe(true);
    expect([rig.replica.applied.startFlush(), rig.replica.applied.unflushedBytes]).toEqual([undefined, 0]);
    expect(rig.replica.applied.isBeingReplaced).toBe(true);
  });
});

describe('reads', () => {
  /** The log lets every read be served at this index. */
  const confirm = (rig: Rig, index: number): void => {
    rig.log.answers.push((inputs) => ({
      reads: inputs.flatMap((input) => (input.type === 'read' ? [{ ticket: input.ticket, index }] : [])),
    }));
  };

  it('are served once the log is applied up to their read index', () => {
    const rig = new Rig().lead();
    confirm(rig, 1);
    expect(replies(rig.step(rig.read()))).toEqual([]);
    rig.decide();
    const [written, read] = rig.step(rig.put('a')).outcomes;
    expect(written).toMatchObject({ ticket: 2 });
    expect(read).toMatchObject({ ticket: 1, reply: { type: 'value', found: { version: 1, value: b('a') } } });
  });

  it('that were abandoned are not read', () => {
    const rig = new Rig().lead();
    confirm(rig, 0);
    rig.abandoned.add(1);
    expect(replies(rig.step(rig.read(), rig.read()))).toEqual([[2, 'value']]);
    expect(replies(rig.step())).toEqual([]);
  });

  it('of many bytes are served over several steps', () => {
    const rig = new Rig({ readBytesPerTurnMax: 150 }).lead();
    rig.decide();
    rig.step(rig.put('x'.repeat(100)));
    confirm(rig, 1);
    const first = rig.step(...Array.from({ length: 5 }, () => rig.read()));
    expect([first.outcomes.length, first.again]).toEqual([2, true]);
    const second = rig.step();
    expect([second.outcomes.length, second.again]).toEqual([2, true]);
    const third = rig.step();
    expect([third.outcomes.length, third.again]).toEqual([1, false]);
  });

  it('are charged to their budget, and refused once it is spent without delaying other reads', () => {
    const rig = new Rig({ readBytesPerTurnMax: 150 }).lead();
    rig.decide();
    rig.step(rig.put('x'.repeat(100)));
    confirm(rig, 1);
    const charged: number[] = [];
    const budget = { hasRoom: () => charged.length === 0, take: (bytes: number) => charged.push(bytes) > 0 };
    for (const ticket of [2, 3, 4]) rig.budgets.set(ticket, budget);
    const { outcomes } = rig.step(rig.read(), rig.read(), rig.read(), rig.read());
    expect(outcomes.map(({ reply }) => (reply === OVER_BUDGET ? 'over' : reply.type))).toEqual([
      'value',
      'over',
      'over',
      'value',
    ]);
    expect(charged).toEqual([100]);
  });

  const gets = (rig: Rig, ...keys: string[]): ReplicaInput =>
    rig.request({ type: 'read', group: 1, query: encodeGets(keys.map(b)) });

  it('in a batch share one reply, which ends with the value that reaches the byte limit', () => {
    const rig = new Rig({ readBytesPerReplyMax: 6 }).lead();
    rig.decide();
    rig.step(rig.put('abc'));
    confirm(rig, 1);
    const found = { version: 1, value: b('abc') };
    expect(rig.step(gets(rig, 'k', 'absent', 'k', 'k'), gets(rig, 'k', 'absent')).outcomes).toMatchObject([
      { reply: { type: 'values', found: [found, undefined, found] } },
      { reply: { type: 'values', found: [found, undefined] } },
    ]);
  });

  it('in a batch each count against the pending limit until they are answered or abandoned', () => {
    const rig = new Rig({ pendingReadsPerGroupMax: 4 }).lead();
    for (const first of [1, 4]) {
      confirm(rig, 0);
      rig.abandoned.add(first);
      expect(replies(rig.step(gets(rig, 'a', 'b'), gets(rig, 'a', 'b'), rig.read()))).toEqual([
        [first + 2, 'busy'],
        [first + 1, 'values'],
      ]);
    }
  });

  it('above the limit are refused as busy', () => {
    const rig = new Rig({ pendingReadsPerGroupMax: 1 }).lead();
    expect(replies(rig.step(rig.read(), rig.read()))).toEqual([[2, 'busy']]);
  });

  it('fail with unavailable if the log has no quorum', () => {
    const rig = new Rig();
    rig.log.answers.push(() => ({ reads: [{ ticket: 1, refusal: 'no-quorum' }] }));
    expect(replies(rig.step(rig.read()))).toEqual([[1, 'unavailable']]);
  });
});

describe('input from other members', () => {
  it('with an entry that cannot be applied is dropped and reported as a bad message', () => {
    const rig = new Rig();
    const { events } = rig.step({ type: 'message', from: 3, body: new Writer().text('entry').finish() });
    expect(events).toMatchObject([{ type: 'bad-message', from: 3 }]);
    expect(rig.log.steps).toEqual([[]]);
  });

  it('is decoded for the log, or dropped and reported if it is malformed', () => {
    const rig = new Rig();
    const good = Uint8Array.of(1, 0x61);
    const { events } = rig.step(
      { type: 'message', from: 2, body: good },
      { type: 'message', from: 3, body: Uint8Array.of(9) },
      { type: 'heartbeat-news', from: 2, body: good },
      { type: 'heartbeat-news', from: 3, body: Uint8Array.of(1, 0x61, 7) },
      {
        type: 'heartbeat-round',
        answers: new Map([
          [2, good],
          [3, b('')],
        ]),
        stalled: true,
      },
      { type: 'persisted', receipt: 77 },
    );
    expect(rig.log.steps[0]).toEqual([
      { type: 'message', from: 2, message: 'a' },
      { type: 'heartbeat-news', from: 2, heartbeat: 'a' },
      { type: 'heartbeat-round', replies: new Map([[2, 'a']]), stalled: true },
      { type: 'persisted', receipt: 77 },
    ]);
    expect(events.map((event) => event.type === 'bad-message' && event.from)).toEqual([3, 3, 3]);
  });
});

describe('the stored log', () => {
  /** What the replica wants to be written, written. */
  function persist(rig: Rig, part: Partial<NonNullable<LogEffects['persist']>>): void {
    const whole = { hardState: undefined, compactedIndex: undefined, append: undefined, receipt: 1, ...part };
    rig.log.answers.push(() => ({ persist: whole }));
    const { persist: asked } = rig.step();
    expect(asked?.receipt).toBe(1);
    if (asked !== undefined) rig.logStorage.commit([asked.write], () => undefined);
  }

  const batch = (): Entry => ({ kind: 'command', payload: encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [] }) });

  it('is recovered with its hard state and entries when the replica reopens', () => {
    const rig = new Rig();
    expect(rig.recovered).toBeUndefined();
    persist(rig, { hardState: 'promised', append: { from: 0, entries: [batch()] } });
    persist(rig, { append: { from: 1, entries: [batch()] } });
    rig.open();
    expect(rig.recovered).toEqual({
      hardState: 'promised',
      compactedIndex: 0,
      entries: [batch(), batch()],
      appliedIndex: 0,
    });
  });

  it.each([
    [
      'another protocol',
      { name: 'others' },
      'the log of group 1 has format texts 3; this version of Kvorum reads format others 3',
    ],
    [
      'a newer format of it',
      { format: 2 },
      'the log of group 1 has format texts 3; this version of Kvorum reads format texts 2',
    ],
  ])('of %s is refused with an error that names both formats', (_what, change, message) => {
    const rig = new Rig();
    persist(rig, { hardState: 'promised' });
    const protocol = { ...rig.protocol, ...change };
    expect(() => rig.open(protocol)).toThrow(UnknownFormat);
    expect(() => rig.open(protocol)).toThrow(message);
  });

  it('is corrupt if its hard state is missing or does not decode', () => {
    const rig = new Rig();
    persist(rig, { append: { from: 0, entries: [batch()] } });
    expect(() => rig.open()).toThrow('the log of group 1 has entries but no hard state');
    persist(rig, { hardState: 'promised' });
    const readHardState = (): never => {
      throw new DecodeError('that is none');
    };
    const protocol = { ...rig.protocol, codec: { ...rig.protocol.codec, readHardState } };
    expect(() => rig.open(protocol)).toThrow(CorruptRecord);
    expect(() => rig.open(protocol)).toThrow('the log of group 1 is corrupt: that is none');
  });

  it('is refused if the stored state has applied more entries than the log holds', () => {
    const rig = new Rig().lead();
    rig.decide();
    rig.step(rig.put('a'));
    const flush = rig.replica.applied.startFlush();
    rig.stateStorage.write(1, flush?.records ?? []);
    expect(() => rig.open()).toThrow('the state of group 1 has 1 entries applied, but its log holds 0 to 0');
  });
});

describe('a flush', () => {
  it('compacts durably applied entries, except for the retained tail and those that a transfer needs', () => {
    const limits = { retainedEntriesMax: 2, retainedBytesMax: 1000, retainedForSnapshotBytesMax: 1000 };
    const rig = new Rig(limits).lead();
    for (let n = 0; n < 10; n += 1) {
      rig.decide();
      rig.step(rig.put(`${n}`));
    }
    const compactedTo = (retainFrom: number): unknown => {
      rig.step({ type: 'flushed', retainFrom });
      return rig.log.steps.at(-1);
    };
    expect(compactedTo(Infinity)).toEqual([]);
    rig.replica.applied.startFlush()?.flushed();
    expect(compactedTo(Infinity)).toEqual([{ type: 'compact', index: 8 }]);
    expect(compactedTo(6)).toEqual([{ type: 'compact', index: 4 }]);
    expect(compactedTo(3)).toEqual([]);
    rig.log.logBytes = 1001;
    expect(compactedTo(3)).toEqual([{ type: 'compact', index: 8 }]);
    expect(rig.step({ type: 'flushed', retainFrom: 3 }).events).toEqual([{ type: 'retention-exceeded' }]);
  });

  it('compacts nothing if a transfer needs entries that are already compacted', () => {
    const rig = new Rig({ retainedBytesMax: 10 }).lead();
    for (let n = 0; n < 6; n += 1) {
      rig.decide();
      rig.step(rig.put(`${n}`));
    }
    rig.replica.applied.startFlush()?.flushed();
    Object.assign(rig.log, { compactedIndex: 5, logBytes: 1000 });
    rig.step({ type: 'flushed', retainFrom: 4 });
    expect(rig.log.steps.at(-1)).toEqual([]);
  });
});

it('exposes the leader, term, indexes, heartbeat and snapshot proof of its log', () => {
  const rig = new Rig().lead();
  rig.decide();
  rig.step(rig.put('a'));
  const { replica } = rig;
  expect([replica.serves, replica.leader, replica.healthy, replica.term.number]).toEqual([true, 1, true, 5]);
  expect([replica.log.decidedIndex, replica.log.logLength, replica.log.compactedIndex]).toEqual([1, 1, 0]);
  expect(replica.describe()).toMatchObject({ leader: 1, ballot: 5, leading: true, appliedIndex: 1, sessions: 0 });
  expect(text(replica.heartbeat()?.subarray(1) ?? new Uint8Array())).toBe('beat');
  expect(text(replica.applied.snapshotProof().subarray(1))).toBe('proof');
  rig.log.seesLeader = false;
  expect([replica.leader, replica.healthy]).toEqual([0, false]);
  // It led, and does not any more.
  Object.assign(rig.log, { seesLeader: true, leading: false });
  expect(replica.leader).toBe(0);
});

const roundEnds: ReplicaInput = { type: 'heartbeat-round', answers: new Map(), stalled: false };

describe('a leader that is transferring leadership', () => {
  const term = { number: 5, node: 1 };
  const successor = { number: 6, node: 3 };

  /** It has proposed a put, whose ticket is 1, and then asked member 3. */
  function transferring(): Rig {
    const rig = new Rig().lead();
    rig.log.answers.push((inputs) => {
      rig.log.log.push(...inputs.flatMap((input) => (input.type === 'propose' ? [input.entry] : [])));
      return { proposals: [{ ticket: 1, index: 0 }], events: [{ type: 'leader-transferred', term, to: 3 }] };
    });
    rig.step({ type: 'transfer-leader', to: 3 }, rig.put('a'));
    return rig;
  }

  function stepDown(rig: Rig): ReplicaEffects {
    Object.assign(rig.log, { leading: false, term: successor });
    rig.log.answers.push(() => ({
      events: [
        { type: 'stepped-down', term },
        { type: 'leader-changed', term: successor, former: term },
      ],
    }));
    return rig.step();
  }

  it('names its successor as leader until the round ends, and serves again if it still leads', () => {
    const { replica, ...rig } = transferring();
    expect([replica.serves, replica.leader]).toEqual([false, 3]);
    rig.log.answers.push(() => ({}));
    replica.step([roundEnds], 0);
    expect([replica.serves, replica.leader]).toEqual([true, 1]);
  });

  it('answers its earlier proposal once that is decided, even after stepping down', () => {
    const rig = transferring();
    expect(stepDown(rig).outcomes).toEqual([]);
    Object.assign(rig.log, { decidedIndex: 1, applicableIndex: 1 });
    expect(replies(rig.step())).toEqual([[1, 'results']]);
  });

  it('fails a proposal that another entry replaced with outcome-unknown when the round ends', () => {
    const rig = transferring();
    stepDown(rig);
    rig.log.log = rig.log.log.map(({ kind, payload }) => ({ kind, payload: new Uint8Array(payload) }));
    Object.assign(rig.log, { decidedIndex: 1, applicableIndex: 1 });
    expect(rig.step().outcomes).toEqual([]);
    expect(replies(rig.step(roundEnds))).toEqual([[1, 'outcome-unknown']]);
  });
});

describe('a request to a candidate', () => {
  const term = { number: 6, node: 1 };

  function standing(): Rig {
    const rig = new Rig();
    rig.log.answers.push(() => ({ events: [{ type: 'standing', term }] }));
    rig.step();
    expect([rig.replica.serves, rig.replica.leader]).toEqual([false, 1]);
    expect(rig.step(rig.put('a'), rig.read()).outcomes).toEqual([]);
    expect(rig.log.steps.at(-1)).toEqual([]);
    return rig;
  }

  it('waits until the candidate leads', () => {
    const rig = standing();
    rig.lead().log.answers.push(() => ({ events: [{ type: 'leading', term }] }));
    expect(rig.step().again).toBe(true);
    rig.decide();
    expect(replies(rig.step())).toEqual([[1, 'results']]);
    expect(rig.log.steps.at(-1)?.map(({ type }) => type)).toEqual(['read', 'propose']);
  });

  it('fails with not-leader if the candidate does not lead after a whole round', () => {
    const rig = standing();
    expect(rig.step(roundEnds).outcomes).toEqual([]);
    rig.log.answers.push(() => ({
      proposals: [{ ticket: 1, refusal: 'not-leader' }],
      reads: [{ ticket: 1, refusal: 'not-leader' }],
    }));
    expect(replies(rig.step(roundEnds))).toEqual([
      [1, 'not-leader'],
      [2, 'not-leader'],
    ]);
  });
});

it('throws InvariantViolation if the applied state is ahead of the decided log: rule 7', () => {
  const rig = new Rig().lead();
  rig.decide();
  rig.step(rig.put('a'));
  rig.log.decidedIndex = 0;
  expect(() => rig.step()).toThrow(InvariantViolation);
});

it("a revision request with atLeast appends an entry only if the group's revision is lower", () => {
  const rig = new Rig().lead();
  rig.decide();
  const ask = (atLeast: number): ReplicaInput => rig.request({ type: 'revision', group: 1, atLeast });
  rig.step(ask(70));
  expect(rig.replica.applied.revision).toBe(71);
  rig.step(ask(71));
  expect(rig.log.log).toHaveLength(1);
});

describe('a read that needs no leader', () => {
  const local = (rig: Rig, floor?: number): ReplicaInput =>
    rig.request({
      type: 'local-read',
      group: 1,
      query: { type: 'get', key: b('k') },
      floor,
      ageMsMax: undefined,
      after: undefined,
    });
  const round: ReplicaInput = { type: 'heartbeat-round', answers: new Map(), stalled: false };

  it('is answered at once from what was applied', () => {
    const rig = new Rig();
    expect(rig.step(local(rig)).outcomes.map(({ reply }) => reply)).toEqual([
      { type: 'value', found: undefined, served: { node: 1, ballot: 0, revision: 0 } },
    ]);
  });

  it('waits for its minimum revision, and fails with behind after localReadRoundsMax rounds', () => {
    const rig = new Rig().lead();
    expect(replies(rig.step(local(rig, 1), local(rig, 2)))).toEqual([]);
    rig.decide();
    expect(replies(rig.step(rig.put('a')))).toEqual([
      [3, 'results'],
      [1, 'value'],
    ]);
    const rounds = Array.from({ length: rig.settings.timings.localReadRoundsMax }, () => replies(rig.step(round)));
    expect(rounds.flat()).toEqual([[2, 'behind']]);
  });

  it('is not answered while a snapshot replaces the state', () => {
    const rig = new Rig();
    expect(rig.replica.applied.beginReplacement(5, Uint8Array.of(1, 0x78))).toBe(true);
    expect(replies(rig.step(local(rig)))).toEqual([]);
  });

  it('is refused as busy beyond the limit of pending reads', () => {
    const rig = new Rig({ pendingReadsPerGroupMax: 1 });
    expect(replies(rig.step(local(rig, 9), local(rig, 9)))).toEqual([[2, 'busy']]);
  });
});

describe('the only partition, until a split', () => {
  it.each([
    ['undecided commands', { pendingCommandsPerGroupMax: 1 }, (rig: Rig) => rig.put('a')],
    [
      'undecided bytes',
      { valueBytesMax: 4000, keyBytesMax: 1, pendingBytesPerGroupMax: 10_000 },
      (rig: Rig) => rig.put('a'.repeat(9500)),
    ],
    ['reads', { pendingReadsPerGroupMax: 1 }, (rig: Rig) => rig.read()],
  ])('admits the %s of twelve partitions', (_what, limits, request) => {
    const refusedOf13 = (partitions: number): number => {
      const rig = new Rig(limits).lead();
      rig.partitions = partitions;
      return replies(rig.step(...Array.from({ length: 13 }, () => request(rig)))).length;
    };
    expect([1, 4, 12, 24].map(refusedOf13)).toEqual([1, 10, 12, 12]);
  });

  it('has the accepts in flight of twelve partitions', () => {
    const rig = new Rig();
    const windowWith = (partitions: number) => Object.assign(rig, { partitions }).logLimits?.acceptsInFlightMax;
    expect([1, 4, 12, 24].map(windowWith)).toEqual([768, 192, 64, 64]);
  });
});

describe('on a slow disk', () => {
  const execute = (session: number, command) => {
    const commands = encodeCommands([{ sequence: 1, command }]);
    return { type: 'execute', group: 1, session, floor: 0, after: 0, commands } as const;
  };
  const localGet = (key: string) => ({ type: 'local-read', group: 1, query: { type: 'get', key: b(key) } }) as const;
  const inputsOf = ({ log }: Rig, type: string) => log.steps.flat().filter((input) => input.type === type);
  const proposedSessions = (rig: Rig) =>
    inputsOf(rig, 'propose').flatMap(({ entry }) => decodeBatch(entry.payload).commands.map(({ session }) => session));

  function coldRig(limits: Partial<Limits> = {}): Rig {
    const rig = new Rig(limits);
    rig.stateStorage.evictAll();
    return rig;
  }

  /** A follower of node 2 with one decided entry for each key, which increments it. */
  function follower(...keys: string[]): Rig {
    const rig = coldRig();
    const log = keys.map((key) => ({
      kind: 'command',
      payload: encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [execute(0, add(key, 1n))] }),
    }));
    const { length } = log;
    Object.assign(rig.log, { log, decidedIndex: length, applicableIndex: length });
    Object.assign(rig.log, { seesLeader: true, term: { number: 5, node: 2 } });
    return rig;
  }

  it('a cold write holds up only the later writes of its session', () => {
    const rig = coldRig().lead();
    const writes = [
      execute(1, add('a', 1n)),
      execute(1, add('b', 1n)),
      execute(1, put('c', '')),
      execute(2, put('c', '')),
    ];
    rig.step(...writes.map((write) => rig.request(write)));
    rig.stateStorage.load('b');
    rig.step();
    expect([proposedSessions(rig), rig.wakes]).toEqual([[2], 1]);
    rig.stateStorage.isSlow = false;
    rig.step(rig.request(execute(1, put('d', ''))));
    expect(proposedSessions(rig)).toEqual([2]);
    rig.stateStorage.load('a');
    rig.step();
    const { commands } = decodeBatch(inputsOf(rig, 'propose')[1].entry.payload);
    expect(commands.map((logged) => text(decodeCommands(logged.commands)[0].command.key)).join('')).toBe('abcd');
  });

  it('cold writes count against the pending limit, and their retries are recognised', () => {
    const rig = coldRig({ pendingCommandsPerGroupMax: 2 }).lead();
    const writes = [1, 2, 3].map((session) => execute(session, add('a', 1n)));
    expect(replies(rig.step(...writes.map((write) => rig.request(write))))).toEqual([[3, 'busy']]);
    expect(writes.map((write) => rig.replica.applied.isRepeat(write))).toEqual([true, true, false]);
  });

  it('a replica that has stepped down passes its cold writes on to the log in order', () => {
    const rig = coldRig().lead();
    rig.log.answers.push(() => ((rig.log.leading = false), { events: [{ type: 'stepped-down' }] }));
    expect(rig.step(rig.request(execute(1, add('a', 1n)))).again).toBe(true);
    rig.step(rig.request(execute(2, add('b', 1n))));
    rig.stateStorage.load();
    rig.step();
    expect(proposedSessions(rig)).toEqual([1, 2]);
  });

  it('the loads of several entries run concurrently, and the entries are applied in order', () => {
    const rig = follower('a', 'b', 'c');
    expect([rig.step().again, rig.stateStorage.loading]).toEqual([false, ['a', 'b', 'c']]);
    rig.stateStorage.load('b', 'c');
    rig.step();
    expect([rig.replica.applied.index, rig.wakes]).toEqual([0, 0]);
    rig.stateStorage.load('a');
    rig.step();
    expect([rig.replica.applied.index, rig.wakes, rig.stateStorage.waits]).toEqual([3, 1, []]);
  });

  it.each([
    [12, 64],
    [1, 768],
  ])('one of %d partitions loads %d entries at once', (partitions, entries) => {
    const rig = Object.assign(follower(...Array.from({ length: 800 }, (_, key) => String(key))), { partitions });
    rig.step();
    expect(rig.stateStorage.loading).toHaveLength(entries);
  });

  it('the only partition holds the cold writes of twelve', () => {
    const rig = Object.assign(coldRig({ pendingCommandsPerGroupMax: 1 }).lead(), { partitions: 1 });
    const writes = Array.from({ length: 13 }, (_, place) => rig.request(execute(place + 1, add('a', 1n))));
    expect(replies(rig.step(...writes))).toEqual([[13, 'busy']]);
  });

  it('a lagging follower of the only partition holds a whole window of accepts', () => {
    const rig = Object.assign(follower('a'), { partitions: 1 });
    const message = { type: 'message', from: 2, body: new Writer().text('late').finish() } as const;
    rig.step();
    rig.nowMs = 501;
    rig.step(...Array.from({ length: 768 }, () => message));
    rig.stateStorage.load();
    rig.step();
    rig.step();
    expect(inputsOf(rig, 'message')).toHaveLength(768);
  });

  it('a lagging follower delays the messages of its leader only, and keeps a bounded number', () => {
    const rig = follower('a');
    const message = (from: number, body: string): ReplicaInput => ({
      type: 'message',
      from,
      body: new Writer().text(body).finish(),
    });
    const received = () => inputsOf(rig, 'message').map((input) => input.message);
    rig.step(message(2, 'early'));
    rig.nowMs = 501;
    const late = Array.from({ length: 300 }, (_, place) => String(place));
    expect(rig.step(...late.map((body) => message(2, body)), message(3, 'other')).again).toBe(false);
    expect(received()).toEqual(['early', 'other']);
    rig.stateStorage.load();
    expect(rig.step().again).toBe(true);
    expect(rig.step(message(2, 'new')).again).toBe(false);
    expect(received()).toEqual(['early', 'other', ...late.slice(0, 256), 'new']);
  });

  it("a follower whose flush lags delays its leader's messages until the flush completes", () => {
    const rig = new Rig({ unflushedBytesMax: 1, flushBytesPerNode: 1 }).lead();
    rig.decide();
    rig.step(rig.put('a'));
    Object.assign(rig.log, { leading: false, term: { number: 6, node: 2 } });
    rig.step({ type: 'message', from: 2, body: new Writer().text('more').finish() });
    expect(inputsOf(rig, 'message')).toEqual([]);
    rig.replica.applied.startFlush()?.flushed();
    rig.step();
    expect(inputsOf(rig, 'message')).toMatchObject([{ message: 'more' }]);
  });

  it('cold reads are answered as their loads complete, and count as pending until then', () => {
    const rig = coldRig({ pendingReadsPerGroupMax: 2 });
    const parked = rig.step(rig.request(localGet('a')), rig.request(localGet('b')));
    expect([replies(parked), parked.again]).toEqual([[], false]);
    rig.stateStorage.load('b');
    expect(replies(rig.step(rig.request(localGet('b'))))).toEqual([
      [3, 'busy'],
      [2, 'value'],
    ]);
    rig.abandoned.add(1);
    rig.stateStorage.load('a');
    expect([replies(rig.step()), rig.wakes]).toEqual([[], 2]);
    expect(replies(rig.step(rig.request(localGet('a')), rig.request(localGet('b'))))).toEqual([
      [4, 'value'],
      [5, 'value'],
    ]);
  });

  it('a loaded read goes before newer ones that spend the budget of the turn', () => {
    const rig = coldRig({ readBytesPerTurnMax: 1 });
    const query = { type: 'ttl', key: b('a') } as const;
    const read = () => rig.request({ type: 'local-read', group: 1, query });
    rig.step(read());
    rig.stateStorage.load();
    expect(replies(rig.step(read()))).toEqual([[1, 'ttl']]);
    expect(replies(rig.step())).toEqual([[2, 'ttl']]);
  });

  it('a cold read is not served while a snapshot replaces the state', () => {
    const rig = coldRig();
    rig.step(rig.request(localGet('a')));
    expect(rig.replica.applied.beginReplacement(10, new Writer().text('proof').finish())).toBe(true);
    rig.stateStorage.load();
    expect(replies(rig.step())).toEqual([]);
    expect(replies(rig.step({ type: 'snapshot-installed' }))).toEqual([[1, 'value']]);
  });
});
