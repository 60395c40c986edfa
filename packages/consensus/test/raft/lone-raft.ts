/** One member of three whose peers the test plays: messages in, lines out. */
import type { NodeId } from '@kvorum/common';
import type { RaftMessage } from '../../src/lab/raft/messages.ts';
import { Raft } from '../../src/lab/raft/raft.ts';
import type { TermRun } from '../../src/lab/term-log/terms.ts';
import { LogTerms } from '../../src/lab/term-log/terms.ts';
import type { RaftEffects, RaftHeartbeat, RaftInput, RaftReceipt } from '../../src/lab/raft/types.ts';
import { defaultProtocolLimits } from '../../src/protocol-limits.ts';
import { command } from '../log-cluster.ts';
import { entryText } from '../transcript.ts';
import { emptyPayload } from './raft-cluster.ts';
import { raftText } from './raft-text.ts';

export interface OnDisk {
  readonly term?: number;
  readonly votedFor?: NodeId;
  readonly decided?: number;
  /** "a1 b1 c3": one entry each, with its term. */
  readonly log?: string;
}

export class LoneRaft {
  readonly replica: Raft;
  #receipt: RaftReceipt | undefined;
  /** Of the last step. */
  effects: RaftEffects | undefined;

  /** Member 1 of 1, 2, 3. */
  constructor({ term, votedFor = 0, decided = 0, log = '' }: OnDisk = {}) {
    const entries = log === '' ? [] : log.split(' ');
    const terms = entries.map((text) => Number(text.slice(1)));
    const logTerms: TermRun[] = terms.flatMap((of, from) => (terms[from - 1] === of ? [] : [{ from, term: of }]));
    this.replica = new Raft({
      self: 1,
      members: [1, 2, 3],
      emptyPayload,
      limits: { ...defaultProtocolLimits, acceptsInFlightMax: 3 },
      recovered: {
        hardState: { term: term ?? terms.at(-1) ?? 0, votedFor, logTerms, decidedIndex: decided },
        compactedIndex: 0,
        entries: entries.map((text) => command(text.slice(0, 1))),
      },
    });
  }

  /** Lines: "n2 vote t3" for what leaves at once, "written: n2 ..." for what waits for the write. */
  step(...inputs: RaftInput[]): string[] {
    const effects = this.replica.step(inputs);
    this.effects = effects;
    this.#receipt = effects.persist?.receipt ?? this.#receipt;
    return [
      ...effects.send.map(({ to, message }) => `n${to} ${raftText(message)}`),
      ...effects.sendAfterPersist.map(({ to, message }) => `written: n${to} ${raftText(message)}`),
    ];
  }

  receive(from: NodeId, ...messages: RaftMessage[]): string[] {
    return this.step(...messages.map((message): RaftInput => ({ type: 'message', from, message })));
  }

  propose(text: string): string[] {
    return this.step({ type: 'propose', ticket: 1, entry: command(text) });
  }

  /** A heartbeat round; by default nobody answers. */
  round(replies: Readonly<Record<NodeId, RaftHeartbeat>> = {}): string[] {
    const entries = Object.entries(replies).map(([from, heartbeat]) => [Number(from), heartbeat] as const);
    return this.step({ type: 'heartbeat-round', replies: new Map(entries) });
  }

  /** Its last write is on disk. */
  written(): string[] {
    if (this.#receipt === undefined) throw new Error('nothing was written');
    return this.step({ type: 'persisted', receipt: this.#receipt });
  }

  /** Misses a leader until it asks for votes, and gets that of member 2; returns what it says as a new leader. */
  lead(): string[] {
    let asked: string[] = [];
    for (let rounds = 0; asked.length === 0 && rounds < 4; rounds += 1) asked = this.round();
    const term = this.replica.heartbeat().term + 1;
    this.receive(2, { type: 'pre-vote', term });
    this.written();
    return this.receive(2, { type: 'vote', term });
  }

  /** "a1 b1 | c3", with the bar after the last decided entry. */
  get log(): string {
    const { compactedIndex, decidedIndex, logLength } = this.replica;
    const terms = new LogTerms(this.replica.snapshotProof());
    const texts = this.replica
      .entries(compactedIndex, logLength)
      .map((entry, offset) => `${entryText(entry)}${terms.before(compactedIndex + offset + 1)}`);
    texts.splice(decidedIndex - compactedIndex, 0, '|');
    return texts.join(' ');
  }

  get events(): string[] {
    return (this.effects?.events ?? []).map((event) => event.type);
  }
}
