/**
 * Formats the messages of a term-based log as text. In "append t2 3@1:[c@2 d@2] decided 2", the entries follow an entry
 * of term 1.
 */
import type { TermLogMessage } from '../src/lab/term-log/messages.ts';
import { entryText } from './transcript.ts';

export function termLogText(message: TermLogMessage): string {
  const head = `${message.type} t${message.term}`;
  switch (message.type) {
    case 'outdated':
    case 'timeout-now':
      return head;
    case 'append': {
      const entries = message.entries.map((entry) => `${entryText(entry)}@${message.entriesTerm}`).join(' ');
      return `${head} ${message.from}@${message.termBefore}:[${entries}] decided ${message.decidedIndex}`;
    }
    case 'appended':
      return `${head} ${message.matchedIndex}`;
    case 'unmatched':
      return `${head} ${message.from}, try ${message.hintIndex}@${message.hintTerm}`;
    case 'commit':
      return `${head} ${message.decidedIndex}`;
    case 'offer-snapshot':
      return `${head} ${message.index}`;
    case 'check-leader':
    case 'leader-checked':
      return `${head} #${message.round}`;
  }
}
