/** Messages of Raft as lines for people. */
import type { RaftMessage } from '../../src/lab/raft/messages.ts';
import { termLogText } from '../term-log-text.ts';

export function raftText(message: RaftMessage): string {
  const head = `${message.type} t${message.term}`;
  switch (message.type) {
    case 'pre-vote':
    case 'vote':
      return head;
    case 'ask-pre-vote':
    case 'ask-vote':
      return `${head} log ${message.logLength}@${message.lastTerm}`;
    default:
      return termLogText(message);
  }
}
