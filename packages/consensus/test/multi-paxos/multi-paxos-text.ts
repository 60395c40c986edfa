/**
 * Messages of Multi-Paxos as lines for people: "promise t5 2:[c d] of 4, accepted 0@3 3@1" for entries accepted in
 * ballots 3 and 1.
 */
import type { MultiPaxosMessage } from '../../src/lab/multi-paxos/messages.ts';
import { termLogText } from '../term-log-text.ts';
import { entryText } from '../transcript.ts';

export function multiPaxosText(message: MultiPaxosMessage): string {
  const head = `${message.type} t${message.term}`;
  switch (message.type) {
    case 'prepare':
      return `${head} ${message.from}`;
    case 'promise': {
      const accepted = message.accepted.map(({ from, term }) => ` ${from}@${term}`).join('');
      return `${head} ${message.from}:[${message.entries.map(entryText).join(' ')}] of ${message.logLength}, accepted${accepted}`;
    }
    default:
      return termLogText(message);
  }
}
