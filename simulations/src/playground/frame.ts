/** What the page shows of a run at one instant. A worker makes it, so it is plain data. */
import type { Key, Plan } from './plan.ts';

/** The grey among the hues of the dashboard's base.css. The hues below it are colours. */
export const NEUTRAL_HUE = 7;

export interface FrameRequest {
  readonly plan: Plan;
  readonly atMs: number;
  /** The frame shows the group of this key. */
  readonly key: Key;
}

export interface Frame {
  readonly atMs: number;
  readonly traceHash: string;
  /** Undefined while the cluster forms. */
  readonly ring: Ring | undefined;
  readonly nodes: readonly NodeState[];
  /** The directions that are cut or delayed. */
  readonly links: readonly LinkState[];
  /** The `via` of each client that has sent a request. */
  readonly clients: readonly number[];
  readonly messages: readonly Message[];
  /** The latest events, newest first. */
  readonly events: readonly Line[];
  readonly operations: readonly OperationView[];
  readonly verdict: Verdict;
  /** The times of the events before and after this instant, and of the next election. Only the near future is known. */
  readonly previousMs: number | undefined;
  readonly nextMs: number | undefined;
  readonly electionMs: number | undefined;
}

export interface Ring {
  /** The members of each partition, from partition 1 on. */
  readonly partitions: readonly (readonly number[])[];
  /** `position` is the place on the ring, from 0 to 1. */
  readonly keys: readonly { readonly key: Key; readonly position: number; readonly partition: number }[];
}

export interface NodeState {
  readonly node: number;
  readonly status: 'up' | 'paused' | 'down';
  /** A paused node keeps the role that it believes it has. */
  readonly role: string;
  /** Such as "ballot 2.n3" or "term 2". */
  readonly ballot: string;
  /** The hue of its ballot. Under a protocol without a log, each node has its own. */
  readonly hue: number;
  /** Whether it believes that it leads, although a leader with a higher ballot has taken over. */
  readonly isDeposed: boolean;
  /** The peers that its failure detector suspects. */
  readonly suspects: readonly number[];
  /** The end of its log, or its registers. */
  readonly cells: readonly Cell[];
}

export interface Cell {
  /** The entry's index in the log, or the register's tag or ballot. */
  readonly position: string;
  readonly text: string;
  /** The ballot that proposed the entry. Empty for a register. */
  readonly ballot: string;
  /** The hue of that ballot, or of the node in the register's tag. */
  readonly hue: number;
  readonly state: 'accepted' | 'decided' | 'stored';
}

export interface LinkState {
  readonly from: number;
  readonly to: number;
  readonly isCut: boolean;
  readonly delayMs: number;
}

/** A node by its number, or a client by its `via`. */
export interface Endpoint {
  readonly isClient: boolean;
  readonly number: number;
  readonly name: string;
}

export interface Message {
  /** Unique within a run. */
  readonly id: number;
  readonly from: Endpoint;
  readonly to: Endpoint;
  readonly sentMs: number;
  readonly arrivesMs: number;
  /** The reason why the message is lost. Undefined if it arrives. */
  readonly loss: string | undefined;
  /** True for heartbeats, and for the messages of other groups. */
  readonly isBackground: boolean;
  readonly label: string;
  readonly parts: readonly string[];
  readonly explanation: string;
}

export interface Line {
  readonly atMs: number;
  readonly kind: 'action' | 'result' | 'protocol' | 'message' | 'violation';
  readonly text: string;
}

export interface OperationView {
  readonly number: number;
  readonly client: string;
  readonly request: string;
  readonly invokedMs: number;
  /** Both are undefined while it is in flight. */
  readonly returnedMs: number | undefined;
  readonly result: string | undefined;
}

export interface Verdict {
  /** `unknown`: the checker has reached its limit of steps. */
  readonly type: 'linearizable' | 'violation' | 'unknown';
  readonly operations: number;
  /** For a violation: a few operations that have no legal order. */
  readonly proof: readonly OperationView[];
}
