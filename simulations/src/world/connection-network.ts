/** The part of the simulated network that a client connection uses, and the types that the two share. */
import type { Connection, NodeIdentity } from '@kvorum/common';
import type { Transmission } from './bandwidth.ts';
import type { Schedule } from './schedule.ts';

/** A process of the world: nodes and clients share one numbering. */
export type ProcessId = number;

/** What became of a frame. */
export type Fate = 'delivered' | 'repeated' | 'lost' | 'cut' | 'nobody';

/** What a listening node does with connections. */
export interface Acceptor {
  /** Calling `answer` opens the connection at the dialer's end. A paused node therefore keeps the dialer waiting. */
  accept(
    connection: Connection,
    answer: (identity?: NodeIdentity) => void,
  ): { onFrame(frame: Uint8Array): void; onClose(): void };
}

export interface ConnectionNetwork {
  readonly schedule: Schedule;
  readonly slowReaders: ReadonlyMap<ProcessId, number>;
  readonly slowestReads: Map<ProcessId, number>;
  readonly tokenHashes: ReadonlyMap<ProcessId, string>;
  acceptorOf(process: ProcessId): Acceptor | undefined;
  isCut(from: ProcessId, to: ProcessId): boolean;
  transmit(from: ProcessId, to: ProcessId, transmission: Transmission): void;
  signal(from: ProcessId, to: ProcessId, arrive: () => void): void;
  arrivalUs(from: ProcessId, to: ProcessId, notBeforeUs: number): number;
  at(timeUs: number, run: () => void): void;
  halfOpenUs(): number;
  repetitionUs(): number;
  breaks(): boolean;
  repeats(): boolean;
  noteDelivered(from: ProcessId, to: ProcessId, frame: Uint8Array, sentUs: number, fate: Fate): void;
  noteFate(from: ProcessId, to: ProcessId, frame: Uint8Array, sentUs: number, fate: Fate): void;
}
