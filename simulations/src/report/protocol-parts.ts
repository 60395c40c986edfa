/** Describes the messages between a group's members, in the terms of their protocol. */
import type { ProtocolName, Reader } from '@kvorum/common';
import { decodeAll, decodeUtf8 } from '@kvorum/common';
import type { ChainMessage, MultiPaxosMessage, RaftMessage, TermLogMessage } from '@kvorum/consensus';
import {
  abdCodec,
  broadcastCodec,
  chainCodec,
  formatTerm,
  lastWriterWinsCodec,
  multiPaxosCodec,
  paxosRegisterCodec,
  raftCodec,
  timestampText,
} from '@kvorum/consensus';
import type { Part } from '@kvorum/report';

type Told = Omit<Part, 'group'>;
/** `from` and `to` are node ids. */
type Tell = (body: Uint8Array, from: number, to: number) => Told;

const tellers: Readonly<Record<ProtocolName, Tell>> = {
  'sequence-paxos': (body) => tellSequencePaxos(decodeAll(body, chainCodec.readMessage)),
  raft: (body, from, to) => tellRaft(decodeAll(body, raftCodec.readMessage), from, to),
  'multi-paxos': (body, from, to) => tellMultiPaxos(decodeAll(body, multiPaxosCodec.readMessage), from, to),
  abd: tellRegister(abdCodec.readMessage),
  'abd-two-phase': tellRegister(abdCodec.readMessage),
  'paxos-register': tellRegister(paxosRegisterCodec.readMessage),
  'paxos-register-two-phase': tellRegister(paxosRegisterCodec.readMessage),
  'fast-paxos': tellRegister(paxosRegisterCodec.readMessage),
  'fast-paxos-uncoordinated': tellRegister(paxosRegisterCodec.readMessage),
  broadcast: tellBroadcast,
  'broadcast-local-reads': tellBroadcast,
  'last-writer-wins': tellRegister(lastWriterWinsCodec.readMessage),
};

/** Throws a DecodeError if the body is not a message of the protocol. */
export function protocolPart(protocol: string, group: number, body: Uint8Array, from: number, to: number): Part {
  const tell = tellers[protocol as ProtocolName] as Tell | undefined;
  if (tell === undefined) return { ...told('message', `${body.length} bytes of ${protocol}`), group };
  return { ...tell(body, from, to), group };
}

function told(kind: Part['kind'], text: string, ballot?: string, from = 0, end = 0): Told {
  return { kind, text, ballot, entries: end > from ? [from, end] : undefined };
}

const TIMEOUT_NOW = 'take my place: stand now';

function tellSequencePaxos(message: ChainMessage): Told {
  if (message.type === 'configured') {
    const inner = tellSequencePaxos(message.message);
    return { ...inner, text: `${inner.text}, configuration ${message.configuration}` };
  }
  if (message.type === 'catch-up') return told('message', `catch-up request from ${message.from}`);
  if (message.type === 'decided')
    return told('message', `catch-up with ${range(message.from, message.entries.length)}`);
  if (message.type === 'compacted') return told('snapshot', `catch-up needs a snapshot of ${message.index}`);
  if (message.type === 'prepare-request') return told('prepare-request', 'prepare me again');
  if (message.type === 'recall') return told('message', 'I may have forgotten something: what have you promised?');
  const ballot = formatTerm(message.ballot);
  switch (message.type) {
    case 'prepare':
      return told('prepare', `prepare ${ballot}`, ballot);
    case 'promise': {
      const { suffix, suffixFrom, logLength } = message;
      const brings = suffix.length === 0 ? '' : ` with ${range(suffixFrom, suffix.length)}`;
      const text = `promise ${ballot}, log of ${logLength}${brings}`;
      return told('promise', text, ballot, suffixFrom, suffixFrom + suffix.length);
    }
    case 'accept-sync': {
      const { from, to } = message;
      return told('accept-sync', `accept-sync ${range(from, to - from)}`, ballot, from, to);
    }
    case 'accept':
      return told('accept', `accept ${range(message.from, message.entries.length)}`, ballot);
    case 'accepted':
      return told('accepted', `accepted below ${message.acceptedIndex}`, ballot);
    case 'decide':
      return told('decide', `decide below ${message.decidedIndex}`, ballot);
    case 'snapshot-offer':
      return told('snapshot', `snapshot offer of ${message.index}`, ballot);
    case 'read-check':
      return told('read-check', 'am I still the leader?', ballot);
    case 'read-checked':
      return told('read-checked', `nothing promised above ${ballot}`, ballot);
    case 'timeout-now':
      return told('message', TIMEOUT_NOW, ballot);
    case 'recalled':
      return told('message', `nothing above ${ballot}`, ballot);
  }
}

function tellRaft(message: RaftMessage, from: number, to: number): Told {
  const term = (node: number): string => formatTerm({ number: message.term, node });
  switch (message.type) {
    case 'ask-pre-vote':
      return told('ask-pre-vote', `would you vote for me in term ${message.term}? log of ${message.logLength}`);
    case 'pre-vote':
      return told('pre-vote', `I would, in term ${message.term}`);
    case 'ask-vote':
      return told('ask-vote', `vote for me in term ${message.term}, log of ${message.logLength}`, term(from));
    case 'vote':
      return told('vote', `my vote in term ${message.term}`, term(to));
    default:
      return tellTermLog(message, 'term');
  }
}

function tellMultiPaxos(message: MultiPaxosMessage, from: number, to: number): Told {
  const ballot = (node: number): string => formatTerm({ number: message.term, node });
  switch (message.type) {
    case 'prepare':
      return told('prepare', `prepare ${ballot(from)} from ${message.from} on`, ballot(from));
    case 'promise': {
      const { entries, from: first, logLength } = message;
      const brings = entries.length === 0 ? '' : ` with ${range(first, entries.length)}`;
      const text = `promise ${ballot(to)}, log of ${logLength}${brings}`;
      return told('promise', text, ballot(to), first, first + entries.length);
    }
    default:
      return tellTermLog(message, 'ballot');
  }
}

/** `term` is the protocol's word for a term. */
function tellTermLog(message: TermLogMessage, term: 'term' | 'ballot'): Told {
  switch (message.type) {
    case 'outdated':
      return told('message', `there is ${term} ${message.term}`);
    case 'append':
      return told('append', `append ${range(message.from, message.entries.length)}, ${term} ${message.term}`);
    case 'appended':
      return told('appended', `my log is yours below ${message.matchedIndex}`);
    case 'unmatched':
      return told('message', `my log is another one before ${message.from}; try ${message.hintIndex}`);
    case 'commit':
      return told('commit', `committed below ${message.decidedIndex}`);
    case 'offer-snapshot':
      return told('snapshot', `snapshot offer of ${message.index}`);
    case 'check-leader':
      return told('read-check', 'am I still the leader?');
    case 'leader-checked':
      return told('read-checked', `I know no ${term} after ${message.term}`);
    case 'timeout-now':
      return told('message', TIMEOUT_NOW);
  }
}

function tellBroadcast(body: Uint8Array): Told {
  const { writes, asks, clock } = decodeAll(body, broadcastCodec.readMessage);
  const [first] = writes;
  const question = asks ? '; and yours?' : '';
  if (first === undefined) return told('clock', `my clock is past ${clock}${question}`);
  const others = writes.length === 1 ? '' : ` and ${writes.length - 1} more`;
  return told('write', `write ${decodeUtf8(first.key)}${others}; my clock is past ${clock}${question}`);
}

type RegisterMessage = ReturnType<
  typeof abdCodec.readMessage | typeof paxosRegisterCodec.readMessage | typeof lastWriterWinsCodec.readMessage
>;

function tellRegister(read: (reader: Reader) => RegisterMessage): Tell {
  return (body) => {
    const message = decodeAll(body, read);
    const key = 'key' in message ? shown(message.key) : '';
    const value = 'cell' in message ? message.cell.value : 'state' in message ? message.state.value : undefined;
    switch (message.type) {
      case 'query':
        return told('query', `what is ${key}?`);
      case 'found':
        // A writer queries only the tag, not the value.
        if ('cell' in message && message.cell.tag > 0 && value === undefined) return told('found', 'my tag');
        return told('found', `I have ${shown(value)}`);
      case 'prepare':
        return told('prepare-key', `prepare ${key}, ballot ${timestampText(message.ballot)}`);
      case 'store':
        return told('store', `store ${key} = ${shown(value)}, tag ${timestampText(message.cell.tag)}`);
      case 'accept': {
        const { ballot, step } = message.round;
        return told('store', `accept ${key} = ${shown(value)}, ballot ${timestampText(ballot)}, round ${step}`);
      }
      case 'stored':
      case 'accepted':
        return told('stored', message.type);
      case 'voted':
        return told('stored', `voted for ${key} = ${shown(value)}`);
      case 'compare':
        return told('compare', 'what of this do you have otherwise?');
      case 'refused':
        return told('refused', `refused: ballot ${timestampText(message.promised)} is promised`);
    }
  };
}

const SHOWN_BYTES_MAX = 20;

/** A key or a value as text, or its length if it is long. */
function shown(bytes: Uint8Array | undefined): string {
  if (bytes === undefined) return 'nothing';
  return bytes.length > SHOWN_BYTES_MAX ? `${bytes.length} bytes` : decodeUtf8(bytes);
}

function range(from: number, length: number): string {
  if (length <= 0) return `nothing from ${from}`;
  return length === 1 ? String(from) : `${from}–${from + length - 1}`;
}
