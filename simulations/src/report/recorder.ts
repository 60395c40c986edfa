/**
 * Records a run for its report. The world calls the recorder but never reads from it, so recording does not change the
 * run. All times are microseconds of simulated time.
 *
 * `recordRun` (record-run.ts) makes all of these calls for a World; this is what they mean:
 *
 *     const recorder = new Recorder(nodes);
 *     recorder.started(nowUs, process);                        // a node starts, also the first time
 *     recorder.identify(process, node.id);                     // as soon as the node has an id
 *     recorder.stopped(nowUs, process);                        // it crashes: a band until it starts again
 *     recorder.message({ sentUs, arrivedUs, from, to, channel: 'peer', frame, fate: 'delivered' });
 *     const cut = recorder.fault({ fromUs, kind: 'cut', processes: [0, 1], links: [[0, 1], [1, 0]], text: '...' });
 *     cut.end(nowUs);
 *     recorder.inflicted(nowUs, text, () => deed.fired);       // a fault is injected; the page counts these
 *     recorder.observe(nowUs, process, group, view);           // after a node did something; view: GroupView
 *     recorder.note(nowUs, 'healed');
 *     const recording = recorder.finish({ scenario, seed, ... }, origins);           // at the end
 *
 * `message` is called once per copy of a frame, between nodes (`peer`) and on client connections (`request` and
 * `reply`), which joining nodes use too. It is called when the frame arrives, is dropped by a cut, or finds no
 * receiver. For a lost frame it is called at the send, with the time at which the frame would have arrived. A duplicate
 * has the fate `repeated` and the same `sentUs`. The frame is decoded at once and not kept.
 *
 * `observe` takes a replica's current state and records only changes, so it may be called at any time. A caller that
 * knows the exact times can call `leader` and `decided` instead.
 */
import { DecodeError, METADATA_GROUP, METADATA_PROTOCOL } from '@kvorum/common';
import type { Term } from '@kvorum/consensus';
import { formatTerm } from '@kvorum/consensus';
import { processName } from '../world/process-name.ts';
import { cluesOf } from './clues.ts';
import type { Channel, Where } from './frame-parts.ts';
import { framePartsOf } from './frame-parts.ts';
import type { MessageClues, Origin } from './operation-traces.ts';
import { traceOperations } from './operation-traces.ts';
import type {
  Decision,
  Fate,
  FaultKind,
  InflictedFault,
  Leadership,
  Link,
  Note,
  OperationTrace,
  Part,
  RecordedFault,
  RecordedMessage,
  Recording,
  RunFacts,
} from '@kvorum/report';

/** Events beyond these limits are only counted, because a browser could not show them. */
export const MESSAGES_MAX = 400_000;
const DECISIONS_MAX = 400_000;
const NOTES_MAX = 20_000;

export interface MessageEvent {
  readonly sentUs: number;
  readonly arrivedUs: number;
  readonly from: number;
  readonly to: number;
  /**
   * `peer` between nodes; `request` and `reply` on a client connection, even if a node dialled it. By default the
   * channel is inferred from the frame.
   */
  readonly channel?: Channel;
  readonly frame: Uint8Array;
  readonly fate: Fate;
}

export interface FaultEvent {
  readonly fromUs: number;
  /** The fault's end, if that is already known. */
  readonly toUs?: number;
  readonly kind: FaultKind;
  readonly processes: readonly number[];
  readonly links?: readonly Link[];
  readonly text: string;
}

/** The part of a replica's state that is recorded. A node's GroupView has this shape. */
export interface ReplicaView {
  readonly serves: boolean;
  readonly term: Term;
  readonly log: { readonly decidedIndex: number } | undefined;
}

export interface FaultHandle {
  /** Ends the fault. Only the first call counts. */
  end(atUs: number): void;
}

interface Seen {
  leading: string | undefined;
  decidedIndex: number;
}

export class Recorder {
  /** The founders, and the spares that have started. */
  #nodes: number;
  readonly #protocol: string;
  readonly #nodeIds = new Map<number, number>();
  readonly #parts = new Map<string, Part>();
  readonly #messages: RecordedMessage[] = [];
  readonly #clues = new Map<RecordedMessage, MessageClues>();
  /** The end of each node's latest turn. */
  readonly #turnUs = new Map<number, number>();
  #droppedEvents = 0;
  readonly #faults: (RecordedFault & { toUs: number | undefined })[] = [];
  readonly #inflicted: (InflictedFault & { readonly happened: () => boolean })[] = [];
  readonly #down = new Map<number, FaultHandle>();
  readonly #leaderships: Leadership[] = [];
  readonly #decisions: Decision[] = [];
  readonly #notes: Note[] = [];
  /** By process and group. */
  readonly #seen = new Map<string, Seen>();

  /** `nodes` is the number of founders, and `protocol` the partitions' replication protocol. */
  constructor(nodes: number, protocol: string = METADATA_PROTOCOL) {
    this.#nodes = nodes;
    this.#protocol = protocol;
  }

  get nodes(): number {
    return this.#nodes;
  }

  message({ sentUs, arrivedUs, from, to, channel, frame, fate }: MessageEvent): void {
    if (!(arrivedUs > sentUs)) throw new RangeError(`a message sent at ${sentUs} cannot arrive at ${arrivedUs}`);
    if (this.#messages.length >= MESSAGES_MAX) {
      this.#droppedEvents += 1;
      return;
    }
    const where = { from, to, channel, protocol: this.#protocol };
    const parts = framePartsOf(frame, where).map((part) => this.#intern(part));
    const message = { sentUs, arrivedUs, from, to, fate, parts };
    this.#messages.push(message);
    const clues = readableClues(frame, where);
    // A message that arrives at the instant of a turn, but after it, waits for the next turn.
    const readyUs = this.#turnUs.get(to) === arrivedUs ? arrivedUs + 1 : arrivedUs;
    if (clues.some((clue) => clue !== undefined)) this.#clues.set(message, { clues, readyUs });
  }

  /** Records that the node has ended a turn of its event loop. */
  turned(atUs: number, process: number): void {
    this.#turnUs.set(process, atUs);
  }

  fault({ fromUs, toUs, kind, processes, links = [], text }: FaultEvent): FaultHandle {
    const fault = { kind, fromUs, toUs, processes, links, text };
    this.#faults.push(fault);
    return {
      end: (atUs) => {
        fault.toUs ??= atUs;
      },
    };
  }

  /**
   * Records an injected fault. `happened` is called at the end of the run, because a fault may take effect later or
   * never.
   */
  inflicted(atUs: number, text: string, happened: () => boolean): void {
    this.#inflicted.push({ atUs, text, happened });
  }

  /** Records the process's node id, which appears in ballots. */
  identify(process: number, nodeId: number): void {
    if (nodeId > 0) this.#nodeIds.set(process, nodeId);
  }

  started(atUs: number, process: number): void {
    this.#nodes = Math.max(this.#nodes, process + 1);
    this.#down.get(process)?.end(atUs);
    this.#down.delete(process);
  }

  stopped(atUs: number, process: number): void {
    if (this.#down.has(process)) return;
    const text = `${processName(process)} is down`;
    this.#down.set(process, this.fault({ fromUs: atUs, kind: 'crash', processes: [process], text }));
    for (const [name, seen] of this.#seen) {
      const [owner, group] = name.split('/').map(Number);
      if (owner !== process || group === undefined) continue;
      if (seen.leading !== undefined) this.#leadership(atUs, process, group, seen.leading, false);
      this.#seen.delete(name);
    }
  }

  observe(atUs: number, process: number, group: number, view: ReplicaView): void {
    const seen = this.#seenOf(process, group);
    const decidedIndex = view.log?.decidedIndex ?? 0;
    if (decidedIndex > seen.decidedIndex) this.decided(atUs, process, group, decidedIndex);
    // A leader that has seen a higher ballot reports that ballot shortly before it stops serving.
    const own = this.#nodeIds.get(process) ?? view.term.node;
    // In a leaderless protocol, every member serves in term 0.
    const leads = view.serves && view.term.number > 0 && view.term.node === own;
    const leading = leads ? formatTerm(view.term) : undefined;
    if (leading === seen.leading) return;
    if (seen.leading !== undefined) this.#leadership(atUs, process, group, seen.leading, false);
    if (leading !== undefined) this.leader(atUs, process, group, view.term, true);
  }

  leader(atUs: number, process: number, group: number, ballot: Term, leading: boolean): void {
    this.identify(process, ballot.node);
    this.#leadership(atUs, process, group, formatTerm(ballot), leading);
  }

  decided(atUs: number, process: number, group: number, index: number): void {
    this.#seenOf(process, group).decidedIndex = index;
    if (this.#decisions.length >= DECISIONS_MAX) this.#droppedEvents += 1;
    else this.#decisions.push({ atUs, process, group, index });
  }

  note(atUs: number, line: string): void {
    if (this.#notes.length >= NOTES_MAX) this.#droppedEvents += 1;
    else this.#notes.push({ atUs, line });
  }

  /** Returns a copy, so the run may continue. With an origin for each of the calls, the recording has their traces. */
  finish(facts: RunFacts, origins?: readonly Origin[]): Recording {
    const messages = this.#messages.toSorted((a, b) => a.sentUs - b.sentUs || a.arrivedUs - b.arrivedUs);
    const faults = this.#faults.map((fault) => ({ ...fault })).sort((a, b) => a.fromUs - b.fromUs);
    return {
      ...facts,
      nodeNames: Array.from({ length: this.#nodes }, (_, process) => processName(process)),
      clientPrefix: 'client-',
      isSimulated: true,
      window: undefined,
      ledInTerms: this.#protocol === 'raft' ? this.#groupsWithKeys() : [],
      nodeIds: this.#nodeIds,
      messages,
      traces: origins && this.#traces(origins, messages, faults),
      droppedEvents: this.#droppedEvents,
      faults,
      inflicted: this.#inflicted.filter(({ happened }) => happened()).map(({ atUs, text }) => ({ atUs, text })),
      leaderships: [...this.#leaderships],
      decisions: [...this.#decisions],
      notes: [...this.#notes],
    };
  }

  #traces(origins: readonly Origin[], messages: RecordedMessage[], faults: RecordedFault[]): OperationTrace[] {
    const fullUs = messages.length < MESSAGES_MAX ? Infinity : (messages.at(-1)?.sentUs ?? 0);
    return traceOperations(this.#protocol, origins, messages, this.#clues, faults).map((trace, call) =>
      (origins[call]?.toUs ?? 0) > fullUs ? { ...trace, doubt: 'cut' } : trace,
    );
  }

  #groupsWithKeys(): number[] {
    const groups = new Set(this.#leaderships.map(({ group }) => group));
    return [...groups].filter((group) => group !== METADATA_GROUP);
  }

  #leadership(atUs: number, process: number, group: number, ballot: string, leading: boolean): void {
    this.#seenOf(process, group).leading = leading ? ballot : undefined;
    this.#leaderships.push({ atUs, process, group, ballot, leading });
  }

  #seenOf(process: number, group: number): Seen {
    const name = `${process}/${group}`;
    let seen = this.#seen.get(name);
    if (seen === undefined) {
      seen = { leading: undefined, decidedIndex: 0 };
      this.#seen.set(name, seen);
    }
    return seen;
  }

  #intern(part: Part): Part {
    const name = `${part.kind} ${part.group} ${part.ballot ?? ''} ${part.text}`;
    const known = this.#parts.get(name);
    if (known !== undefined) return known;
    this.#parts.set(name, part);
    return part;
  }
}

/** A damaged frame has no clues, and neither has a frame of a joining node, which uses the client protocol. */
function readableClues(frame: Uint8Array, where: Where): MessageClues['clues'] {
  try {
    return cluesOf(frame, where);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return [];
  }
}
