/**
 * Formats one step of a replica for a transcript: its input, and below that its effects and state changes. Messages,
 * writes and events are printed field by field, under the names that they have in the source. Stateless.
 */
import type { NodeId } from '@kvorum/common';
import { decodeUtf8 } from '@kvorum/common';
import type { Entry } from '../../src/entry.ts';
import type { ChainMessage, ChainTypes } from '../../src/reconfiguration/chain-messages.ts';
import { decodeStopSign } from '../../src/reconfiguration/stop-sign.ts';
import type { Effects, Input, Outgoing, Persist, ReplicatedLog, Term } from '../../src/replicated-log.ts';
import { formatTerm } from '../../src/replicated-log.ts';

type Replica = ReplicatedLog<ChainTypes>;

/** `type` is printed without its name, and `before` is a checksum that would tell the reader nothing. */
const OMITTED_FIELDS = new Set(['type', 'before']);

/** Returns the replica's log, such as "(2 compacted) c | d". The bar follows the last decided entry. */
export function logText(replica: Replica): string {
  const { compactedIndex, decidedIndex, logLength } = replica;
  const compacted = compactedIndex > 0 ? [`(${compactedIndex} compacted)`] : [];
  const decided = replica.entries(compactedIndex, decidedIndex).map(entryText);
  const undecided = replica.entries(decidedIndex, logLength).map(entryText);
  return [...compacted, ...decided, '|', ...undecided].join(' ');
}

/** Returns what the replica's election believes. */
export function electionText(replica: Replica): string {
  if (!replica.seesLeader) return 'sees no leader';
  return `sees leader ${formatTerm(replica.term)}`;
}

/** Returns one line for each part of the state whose changes a transcript shows. */
export function stateLines(replica: Replica): string[] {
  return [electionText(replica), `log: ${logText(replica)}`];
}

export function inputText(input: Input<ChainTypes>): string {
  if (input.type === 'message') return `receives ${typeOf(input.message)} from n${input.from}`;
  if (input.type === 'propose') return `is asked to append ${entryText(input.entry)}`;
  if (input.type === 'read') return 'is asked for a read';
  if (input.type === 'persisted') return 'completes a write';
  if (input.type === 'heartbeat-round') return `ends a heartbeat round with ${repliesText(input.replies)}`;
  return `is told ${input.type} ${fieldsText(input)}`;
}

export function effectLines(effects: Effects<ChainTypes>): string[] {
  const { events, proposals, reads, send, persist, sendAfterPersist } = effects;
  // These two events repeat what `electionText` shows.
  const shown = events.filter(({ type }) => type !== 'heartbeat-changed' && type !== 'leader-changed');
  return [
    ...shown.map((event) => `reports ${event.type} ${fieldsText(event)}`.trimEnd()),
    ...proposals.flatMap((outcome) => ('refusal' in outcome ? [`refuses the entry: ${outcome.refusal}`] : [])),
    ...reads.map((outcome) =>
      'refusal' in outcome ? `refuses the read: ${outcome.refusal}` : `allows the read at index ${outcome.index}`,
    ),
    ...sendLines('sends', send),
    ...(persist === undefined ? [] : [`writes ${writeText(persist)}`]),
    ...sendLines('then sends', sendAfterPersist),
  ];
}

function repliesText(replies: ReadonlyMap<NodeId, ChainTypes['heartbeat']>): string {
  if (replies.size === 0) return 'no reply';
  return [...replies].map(([id, { happy }]) => `n${id} ${happy ? 'happy' : 'unhappy'}`).join(', ');
}

function writeText({ hardState, compactedIndex, append }: Persist<ChainTypes>): string {
  const { promisedBallot, acceptedBallot, decidedIndex } = hardState ?? {};
  return fieldsText({ promisedBallot, acceptedBallot, decidedIndex, compactedIndex, ...append });
}

/** Returns one line for each distinct message, with all its receivers. */
function sendLines(verb: string, sends: readonly Outgoing<ChainMessage>[]): string[] {
  const receivers = new Map<string, string[]>();
  for (const { to, message } of sends) {
    const text = messageText(message);
    receivers.set(text, [...(receivers.get(text) ?? []), `n${to}`]);
  }
  return [...receivers].map(([text, names]) => `${verb} ${names.join(', ')}: ${text}`);
}

function typeOf(message: ChainMessage): string {
  return message.type === 'configured' ? message.message.type : message.type;
}

function messageText(message: ChainMessage): string {
  if (message.type === 'configured') return `${messageText(message.message)} configuration=${message.configuration}`;
  return `${message.type} ${fieldsText(message)}`.trimEnd();
}

function fieldsText(fields: object): string {
  return Object.entries(fields)
    .filter(([name, value]) => value !== undefined && !OMITTED_FIELDS.has(name))
    .map(([name, value]) => `${name}=${valueText(value)}`)
    .join(' ');
}

function valueText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(valueText).join(' ')}]`;
  if (typeof value !== 'object' || value === null) return String(value);
  if ('payload' in value) return entryText(value as Entry);
  if ('node' in value) return formatTerm(value as Term);
  return `(${fieldsText(value)})`;
}

function entryText(entry: Entry): string {
  if (entry.kind === 'command') return decodeUtf8(entry.payload);
  const names = decodeStopSign(entry).members.map((id) => `n${id}`);
  return `stop-sign(${names.join(',')})`;
}
