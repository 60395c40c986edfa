/** A single replica whose peers the test plays. It takes messages, and returns the messages that it sends as text. */
import type { NodeId } from '@kvorum/common';
import type { Ballot } from '../src/sequence-paxos/ballot.ts';
import { ZERO_BALLOT } from '../src/sequence-paxos/ballot.ts';
import type { Entry } from '../src/entry.ts';
import type { Message } from '../src/sequence-paxos/messages.ts';
import type { LogLimits } from '../src/protocol-limits.ts';
import { SequencePaxos } from '../src/sequence-paxos/sequence-paxos.ts';
import type {
  GroupHeartbeat,
  PersistReceipt,
  Recovered,
  SequencePaxosEffects,
  SequencePaxosInput,
} from '../src/sequence-paxos/types.ts';
import { command } from './cluster.ts';
import { defaultProtocolLimits } from '../src/protocol-limits.ts';
import { entryText, messageText } from './transcript.ts';

export interface OnDisk {
  readonly promised?: Ballot;
  readonly accepted?: Ballot;
  readonly decided?: number;
  readonly compacted?: number;
  /** The log from position `compacted` on, with one word per entry, such as "a b c". */
  readonly log?: string;
}

/** Returns a ballot with priority 0, which is below the priority of every real candidate. */
export function ballot(number: number, node: NodeId): Ballot {
  return { number, priority: 0, node };
}

/** Turns text such as "a b" into one entry per word. */
export function entries(text: string): Entry[] {
  return text === '' ? [] : text.split(' ').map(command);
}

/** Returns a heartbeat reply, by default that of a member that has never campaigned and knows no leader. */
export function heartbeat(changes: Partial<GroupHeartbeat> = {}): GroupHeartbeat {
  return {
    ballot: { number: 0, priority: 1, node: 99 },
    leaderBallot: ZERO_BALLOT,
    happy: false,
    leadingDecidedIndex: 0,
    ...changes,
  };
}

function recoveredFrom(disk: OnDisk): Recovered {
  const acceptedBallot = disk.accepted ?? ZERO_BALLOT;
  const promisedBallot = disk.promised ?? acceptedBallot;
  const compactedIndex = disk.compacted ?? 0;
  const decidedIndex = disk.decided ?? compactedIndex;
  return {
    hardState: { promisedBallot, acceptedBallot, decidedIndex },
    compactedIndex,
    entries: entries(disk.log ?? ''),
  };
}

export class Lone {
  readonly replica: SequencePaxos;
  readonly #others: readonly NodeId[];
  #receipt: PersistReceipt | undefined;
  /** The effects of the last step. */
  effects: SequencePaxosEffects | undefined;

  constructor(
    self: NodeId,
    members: readonly NodeId[],
    disk?: OnDisk,
    limits: Partial<LogLimits> = {},
    learnerRun?: number,
  ) {
    this.#others = members.filter((member) => member !== self);
    this.replica = new SequencePaxos({
      self,
      members,
      learnerRun,
      limits: { ...defaultProtocolLimits, ...limits },
      recovered: disk === undefined ? undefined : recoveredFrom(disk),
    });
  }

  /**
   * Runs one step, and returns a line per message: "n2 decide 1.n1 3" if it is sent at once, or "written: n2 ..." if it
   * waits for the write.
   */
  step(...inputs: SequencePaxosInput[]): string[] {
    const effects = this.replica.step(inputs);
    this.effects = effects;
    this.#receipt = effects.persist?.receipt ?? this.#receipt;
    return [
      ...effects.send.map(({ to, message }) => `n${to} ${messageText(message)}`),
      ...effects.sendAfterPersist.map(({ to, message }) => `written: n${to} ${messageText(message)}`),
    ];
  }

  receive(from: NodeId, ...messages: Message[]): string[] {
    return this.step(...messages.map((message): SequencePaxosInput => ({ type: 'message', from, message })));
  }

  propose(text: string): string[] {
    return this.step(...entries(text).map((entry, ticket): SequencePaxosInput => ({ type: 'propose', ticket, entry })));
  }

  /** Runs a heartbeat round. By default every peer answers and none sees a leader, so that this replica takes over. */
  round(replies = new Map(this.#others.map((other) => [other, heartbeat()]))): string[] {
    return this.step({ type: 'heartbeat-round', replies });
  }

  /** Tells the replica that its last write is on disk. */
  written(): string[] {
    if (this.#receipt === undefined) throw new Error('nothing was written');
    return this.step({ type: 'persisted', receipt: this.#receipt });
  }

  /** The log with a bar after the last decided entry. */
  get log(): string {
    const { compactedIndex, decidedIndex, logLength } = this.replica;
    const texts = this.replica.entries(compactedIndex, logLength).map(entryText);
    texts.splice(decidedIndex - compactedIndex, 0, '|');
    return texts.join(' ');
  }

  get events(): string[] {
    return (this.effects?.events ?? []).map((event) => event.type);
  }
}
