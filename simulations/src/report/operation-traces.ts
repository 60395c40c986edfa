/** Finds the messages of each client operation in a recorded run. */
import type { Command, Query } from '@kvorum/common';
import type { OperationTrace, RecordedFault, RecordedMessage } from '@kvorum/report';
import type { Clue } from './clues.ts';
import { askedOf } from './clues.ts';
import { ReplicationTracer } from './replication-tracer.ts';
import type { Sent, Traced } from './visits.ts';
import { Visits } from './visits.ts';

/** How a call of the history was made. */
export interface Origin {
  /** The client's process, or that of a node if the client runs within it. */
  readonly process: number;
  readonly operation: Command | Query;
  readonly fromUs: number;
  /** When the client got its result or gave up. */
  readonly toUs: number;
}

export interface MessageClues {
  /** By part. */
  readonly clues: readonly (Clue | undefined)[];
  /** The earliest time at which the receiver can act on the message. */
  readonly readyUs: number;
}

/** Returns a trace for each origin. `messages` must be in the order in which they were sent. */
export function traceOperations(
  protocol: string,
  origins: readonly Origin[],
  messages: readonly RecordedMessage[],
  cluesByMessage: ReadonlyMap<RecordedMessage, MessageClues>,
  faults: readonly RecordedFault[],
): OperationTrace[] {
  const operations = origins.map(({ process, operation, fromUs, toUs }): Traced => {
    const isRead = operation.type === 'get';
    // Such a read may end before its own question has left the node.
    const doubt = isRead && protocol === 'broadcast' ? 'shared' : undefined;
    return { process, asked: askedOf(operation), isRead, fromUs, toUs, messages: new Map(), doubt };
  });
  const sent = messages.flatMap((message, index) => {
    const { clues = [], readyUs = 0 } = cluesByMessage.get(message) ?? {};
    return clues.flatMap((clue, part): Sent[] => (clue ? [{ index, part, clue, readyUs, ...message }] : []));
  });
  const crashes = faults.filter(({ kind }) => kind === 'crash');
  const stopUs = (node: number, afterUs: number): number =>
    crashes.find(({ processes, fromUs }) => processes.includes(node) && fromUs >= afterUs)?.fromUs ?? Infinity;
  const visits = new Visits(operations, sent, stopUs);
  const replication = new ReplicationTracer(visits);
  for (const one of sent) {
    const { clue } = one;
    if (clue.type === 'request') visits.onRequest({ ...one, clue });
    else if (clue.type === 'reply') visits.onReply(one, clue.id);
    else replication.take(one, clue);
  }
  return operations.map(({ messages: found, doubt }) => ({ messages: [...found], doubt }));
}
