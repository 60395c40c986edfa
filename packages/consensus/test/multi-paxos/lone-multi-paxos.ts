/** One member of three whose peers the test plays: messages in, lines out. */
import type { NodeId } from '@kvorum/common';
import { defaultProtocolLimits } from '../../src/protocol-limits.ts';
import type { MultiPaxosMessage } from '../../src/lab/multi-paxos/messages.ts';
import { MultiPaxos } from '../../src/lab/multi-paxos/multi-paxos.ts';
import type { MultiPaxosEffects, MultiPaxosInput } from '../../src/lab/multi-paxos/types.ts';
import type { TermRun } from '../../src/lab/term-log/terms.ts';
import { command } from '../log-cluster.ts';
import { entryText } from '../transcript.ts';
import { multiPaxosText } from './multi-paxos-text.ts';

/** "a1 b1 c3": one entry each, with the ballot that it was made in. */
export function logOf(text: string): { readonly entries: ReturnType<typeof command>[]; readonly logTerms: TermRun[] } {
  const words = text === '' ? [] : text.split(' ');
  const terms = words.map((word) => Number(word.slice(1)));
  const logTerms = terms.flatMap((term, from) => (terms[from - 1] === term ? [] : [{ from, term }]));
  return { entries: words.map((word) => command(word.slice(0, 1))), logTerms };
}

/** "0@3 2@1": accepted in ballot 3, and from position 2 on in ballot 1. */
export function runsOf(text: string): TermRun[] {
  const words = text === '' ? [] : text.split(' ');
  return words.map((word) => {
    const [from, term] = word.split('@').map(Number) as [number, number];
    return { from, term };
  });
}

export class LoneMultiPaxos {
  readonly replica: MultiPaxos;
  /** Of the last step. */
  effects: MultiPaxosEffects | undefined;

  /** Member 1 of 1, 2, 3. Ballots 1, 4, 7 are its own. */
  constructor({ promised = 0, log = '', accepted = '', decided = 0 } = {}) {
    const { entries, logTerms } = logOf(log);
    const hardState = { term: promised, logTerms, accepted: runsOf(accepted), decidedIndex: decided };
    this.replica = new MultiPaxos({
      self: 1,
      members: [1, 2, 3],
      limits: { ...defaultProtocolLimits, messageEntryBytesMax: 40 },
      recovered: { hardState, compactedIndex: 0, entries },
    });
  }

  /**
   * Lines: "n2 append ..." for what leaves at once, "written: n2 ..." for what waits for the write, which is done then.
   */
  step(...inputs: MultiPaxosInput[]): string[] {
    const effects = this.replica.step(inputs);
    this.effects = effects;
    const said = [
      ...effects.send.map(({ to, message }) => `n${to} ${multiPaxosText(message)}`),
      ...effects.sendAfterPersist.map(({ to, message }) => `written: n${to} ${multiPaxosText(message)}`),
    ];
    if (effects.persist !== undefined) this.replica.step([{ type: 'persisted', receipt: effects.persist.receipt }]);
    return said;
  }

  receive(from: NodeId, ...messages: MultiPaxosMessage[]): string[] {
    return this.step(...messages.map((message): MultiPaxosInput => ({ type: 'message', from, message })));
  }

  /** A heartbeat round that nobody answers. */
  silence(): string[] {
    return this.step({ type: 'heartbeat-round', replies: new Map() });
  }

  /** "a b | c", with the bar after the last decided entry. */
  get log(): string {
    const { decidedIndex, logLength } = this.replica;
    const texts = this.replica.entries(0, logLength).map(entryText);
    texts.splice(decidedIndex, 0, '|');
    return texts.join(' ');
  }
}
