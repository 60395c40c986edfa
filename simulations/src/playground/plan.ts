/** A run of the playground, as plain data. The same plan gives the same run in every browser and in Node.js. */
import type { ProtocolName } from '@kvorum/common';

export const KEYS = ['x', 'y', 'z'] as const;
export const LEVELS = [
  'linearizable',
  'linearizable:any',
  'bounded:200',
  'sequential',
  'causal',
  'session',
  'eventual',
] as const;
export const PARTITIONS = [1, 4] as const;
export const NODES_MIN = 3;
export const NODES_MAX = 7;
/** The nodes that can join later. */
export const SPARES = 2;
/** The one-way delay of a message. */
export const HOP_MS = 10;
export const DELAY_MS_MAX = 1000;
/** The cluster has formed by then. No action is earlier, so that the nodes get their names in order. */
export const START_MS = 1000;
/** The time at which the clients of `Plan.connected` start to connect. */
export const CONNECT_MS = 500;
export const END_MS = 60_000;
export const ACTIONS_MAX = 500;
export const VALUE_LENGTH_MAX = 12;
/** As `via`: the client that reaches all nodes, and routes its requests itself. */
export const ANY_NODE = 0;

export type Key = (typeof KEYS)[number];
export type Level = (typeof LEVELS)[number];

/** `via` is the only node that the request's client can reach. An empty `expected` stands for an absent key. */
export type Request = { readonly via: number; readonly key: Key } & (
  | { readonly type: 'put'; readonly value: string }
  | { readonly type: 'get'; readonly level: Level }
  | { readonly type: 'cas'; readonly expected: string; readonly value: string }
);

/** Nodes are numbered from 1, as in their names. */
export type Intervention =
  | { readonly type: 'kill' | 'restart' | 'pause' | 'resume' | 'isolate' | 'replace'; readonly node: number }
  | { readonly type: 'cut' | 'cut-one-way' | 'repair'; readonly node: number; readonly other: number }
  | { readonly type: 'delay'; readonly node: number; readonly other: number; readonly ms: number }
  | { readonly type: 'heal' | 'add' };

export type Action = Request | Intervention;
export type TimedAction = Action & { readonly atMs: number };

export interface Plan {
  readonly protocol: ProtocolName;
  readonly nodes: number;
  /** A single partition is replicated on all nodes. With several, each has three replicas. */
  readonly partitions: number;
  readonly seed: number;
  /**
   * The `via` of each client that connects and opens a session before the first action. Any other client does so in its
   * first request.
   */
  readonly connected?: readonly number[];
  /** In the order of their times. */
  readonly actions: readonly TimedAction[];
}

/** The reader's choice of what to see of a run. It does not change the run. */
export interface View {
  /** The page shows the group of this key, and sends requests for it. */
  readonly key: Key;
  /** The id of the inspected message in each pane, or null for none. */
  readonly inspected: readonly [first: number | null, second: number | null];
}

export const DEFAULT_VIEW: View = { key: 'x', inspected: [null, null] };

/** What a link holds. */
export interface SharedRun {
  readonly plan: Plan;
  /** A second protocol under the same plan. */
  readonly beside: ProtocolName | undefined;
  readonly atMs: number;
  /** Undefined stands for `DEFAULT_VIEW`. */
  readonly view?: View | undefined;
}

export function isRequest(action: Action): action is Request {
  return 'via' in action;
}

/** One for each protocol of the run. */
export function plansOf({ plan, beside }: Omit<SharedRun, 'atMs'>): Plan[] {
  return beside === undefined ? [plan] : [plan, { ...plan, protocol: beside }];
}
