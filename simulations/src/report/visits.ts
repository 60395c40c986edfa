/**
 * Follows operations through requests, forwarding and replies. A _visit_ is the stay of one request at one node, from
 * its arrival to the node's reply.
 *
 * 1. A client's request belongs to the client's running operation that has the same content.
 * 2. A write keeps its session and sequence wherever it travels.
 * 3. A node forwards equal reads in the order of their arrival.
 * 4. A reply has the id of its request.
 */
import type { RecordedMessage, TraceDoubt } from '@kvorum/report';
import { addTo } from '../checkers/add-to.ts';
import { isClient } from '../world/process-name.ts';
import type { Asked, Clue, RequestClue, RequestKind } from './clues.ts';

/** One part of a recorded message. */
export interface Sent<C extends Clue = Clue> extends RecordedMessage {
  readonly index: number;
  readonly part: number;
  readonly clue: C;
  /** The earliest time at which the receiver can act on it. */
  readonly readyUs: number;
}

/** An operation, and what has been found of it so far. */
export interface Traced {
  /** The client's process, or that of a node if the client runs within it. */
  readonly process: number;
  readonly asked: Asked;
  readonly isRead: boolean;
  readonly fromUs: number;
  readonly toUs: number;
  /** For each message that serves the operation, the part that does. */
  readonly messages: Map<number, number>;
  doubt: TraceDoubt | undefined;
}

export interface Visit {
  /** Undefined if the client runs within the node, whose requests are not recorded. */
  readonly group: number | undefined;
  readonly kind: RequestKind;
  readonly asked: readonly Asked[];
  readonly operations: readonly Traced[];
  readonly fromUs: number;
  /** The time of the reply. Without a reply, the time at which the node stops or the last client gives up. */
  readonly toUs: number;
  readonly isServed: boolean;
  /** Whether the node has forwarded the request, or has begun the round that serves it. */
  isTaken: boolean;
}

export function attribute({ index, part }: Sent, operations: Iterable<Traced> = []): void {
  for (const { messages } of operations) if (!messages.has(index)) messages.set(index, part);
}

export function hasArrived({ fate }: RecordedMessage): boolean {
  return fate === 'delivered' || fate === 'repeated';
}

export function operationsOf(visits: readonly Visit[]): Traced[] {
  return visits.flatMap(({ operations }) => operations);
}

/** The methods must be called in the order in which the messages were sent. */
export class Visits {
  /** By process and content. */
  readonly #operations = new Map<string, Traced[]>();
  /** The operations of clients within a node. */
  readonly #local: Traced[] = [];
  readonly #commands = new Map<string, readonly Traced[]>();
  /** By sender, receiver and id. */
  readonly #requests = new Map<string, readonly Traced[]>();
  readonly #replies = new Map<string, Sent[]>();
  /** By node, without those that have ended. */
  readonly #visits = new Map<number, Visit[]>();
  readonly #stopUs: (node: number, afterUs: number) => number;

  constructor(operations: readonly Traced[], sent: readonly Sent[], stopUs: (node: number, afterUs: number) => number) {
    this.#stopUs = stopUs;
    for (const one of sent)
      if (one.clue.type === 'reply') addTo(this.#replies, `${one.to} ${one.from} ${one.clue.id}`, one);
    for (const operation of operations) {
      const { process: node, asked, isRead, fromUs, toUs } = operation;
      if (isClient(node)) addTo(this.#operations, `${node} ${asked.content}`, operation);
      else {
        const kind = isRead ? 'read' : 'write';
        const stay = { group: undefined, fromUs, toUs, isServed: true, isTaken: false };
        addTo(this.#visits, node, { ...stay, kind, asked: [asked], operations: [operation] });
        this.#local.push(operation);
      }
    }
  }

  /** The sender's visits in the group, oldest first. They include those that it answers at this very instant. */
  until({ from, sentUs }: Sent, group: number): Visit[] {
    const remaining = (this.#visits.get(from) ?? []).filter(({ toUs }) => toUs >= sentUs);
    this.#visits.set(from, remaining);
    return remaining
      .filter((visit) => visit.fromUs <= sentUs && (visit.group ?? group) === group)
      .sort((a, b) => a.fromUs - b.fromUs);
  }

  /** The sender's visits in the group that still wait after the message is sent, oldest first. */
  waiting(sent: Sent, group: number): Visit[] {
    return this.until(sent, group).filter(({ toUs }) => toUs > sent.sentUs);
  }

  /** The operations that a write in a forwarded request or a log entry belongs to (rule 2). */
  ofWrite({ command = '', content }: Asked, atUs: number): readonly Traced[] {
    const operations =
      this.#commands.get(command) ?? this.#local.filter((one) => one.asked.content === content && runsAt(one, atUs));
    this.#commands.set(command, operations);
    return operations;
  }

  onRequest(sent: Sent<RequestClue>): void {
    const { from, to, clue, fate, arrivedUs, readyUs } = sent;
    const name = `${from} ${to} ${clue.id}`;
    const operations = isClient(from) ? this.#ofClient(sent) : this.#ofNode(sent, name);
    this.#requests.set(name, operations);
    attribute(sent, operations);
    // A node drops the second copy of a forwarded write.
    const isDropped = fate === 'repeated' && !isClient(from) && clue.kind === 'write';
    if (!hasArrived(sent) || isDropped) return;
    const lastUs = operations.length === 0 ? arrivedUs : Math.max(...operations.map(({ toUs }) => toUs));
    const stopUs = this.#stopUs(to, arrivedUs);
    const reply = this.#replies.get(name)?.find(({ sentUs }) => sentUs >= arrivedUs && sentUs <= stopUs);
    addTo(this.#visits, to, {
      group: clue.group,
      kind: clue.kind,
      asked: clue.asked,
      operations,
      fromUs: readyUs,
      toUs: reply?.sentUs ?? Math.min(lastUs, stopUs),
      isServed: reply?.clue.type === 'reply' && reply.clue.isServed,
      isTaken: false,
    });
    if (clue.kind === 'weak-read') for (const operation of operations) operation.doubt ??= 'weak-read';
  }

  onReply(sent: Sent, id: number): void {
    attribute(sent, this.#requests.get(`${sent.to} ${sent.from} ${id}`));
  }

  /** Rule 1. */
  #ofClient({ from, sentUs, clue }: Sent<RequestClue>): Traced[] {
    return clue.asked.flatMap(({ content, command }) => {
      const known = command === undefined ? undefined : this.#commands.get(command);
      if (known !== undefined) return known;
      const running = (this.#operations.get(`${from} ${content}`) ?? []).filter((one) => runsAt(one, sentUs));
      if (running.length > 1) for (const operation of running) operation.doubt = 'twins';
      if (command !== undefined) this.#commands.set(command, running);
      return running;
    });
  }

  /** Rules 2 and 3. A node never reuses the id of a forwarded request. */
  #ofNode(sent: Sent<RequestClue>, name: string): readonly Traced[] {
    const { kind, group, asked } = sent.clue;
    if (kind === 'write') return asked.flatMap((write) => this.ofWrite(write, sent.sentUs));
    const known = this.#requests.get(name);
    if (known !== undefined) return known;
    const untaken = this.waiting(sent, group).filter(({ isTaken }) => !isTaken);
    const isEqual = (visit: Visit): boolean => visit.kind === kind && contentOf(visit.asked) === contentOf(asked);
    const forwarded = untaken.filter(isEqual).slice(0, 1);
    // One request for the revision serves all the reads that wait for it.
    if (kind === 'revision' && forwarded.length === 0)
      forwarded.push(...untaken.filter((visit) => visit.kind === 'replica-read'));
    for (const visit of forwarded) visit.isTaken = true;
    return operationsOf(forwarded);
  }
}

function runsAt({ fromUs, toUs }: Traced, atUs: number): boolean {
  return fromUs <= atUs && atUs < toUs;
}

function contentOf(asked: readonly Asked[]): string {
  return asked.map(({ content }) => content).join();
}
