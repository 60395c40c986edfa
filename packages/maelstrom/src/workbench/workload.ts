/** The interface of a workload: the requests that its clients send, and the check of their results. */
import type { Call } from '@kvorum/linearizability';
import type { Body } from '../node/message.ts';
import type { Operation, Verdict } from './history.ts';
import type { Chance } from './random.ts';

export interface LoadOptions {
  readonly nodes: readonly string[];
  readonly chance: Chance;
  readonly keyCount: number;
  readonly txnLengthMax: number;
  readonly writesPerKeyMax: number;
  readonly consistencyModels: readonly string[];
}

/** Sends a request to the worker's node. Rejects with an RpcError or a {@link MalformedReply}. */
export type Ask = (body: Body) => Promise<Body>;

export interface Request {
  readonly f: string;
  readonly value: unknown;
  /** Performs the operation, and returns the result that the history records. */
  readonly run: (ask: Ask) => Promise<unknown>;
  /** Whether the operation changes nothing, so that it counts as failed if it gets no reply. */
  readonly isRead?: boolean;
}

/** The load of one run. */
export interface Load {
  next(worker: number): Request;
  /** A worker's next final request, after the network has healed. It is called until it returns undefined. */
  final?(worker: number): Request | undefined;
  /** Called when the worker continues as a new process, which has none of the old client's state. */
  onNewProcess?(worker: number): void;
  check(operations: readonly Operation[]): Verdict;
}

export interface Workload {
  /** The default node program in this package. */
  readonly program: string;
  /** How long a client waits for a reply, in milliseconds. */
  readonly timeoutMs?: (latencyMs: number) => number;
  /** Whether clients keep their names after an unknown outcome. */
  readonly keepsClients?: boolean;
  /** Whether every error counts as an unknown outcome. */
  readonly errorsAreUnknown?: boolean;
  /** The number of workers per node must be a multiple of this. */
  readonly workersPerNode?: number;
  /** Whether nodes receive a `topology` message at the start. */
  readonly hasTopology?: boolean;
  /** The names of the operations that need never succeed. */
  readonly mayFail?: readonly string[];
  /** Converts the history to the calls on single keys that must be linearizable, with times in microseconds. */
  readonly calls?: (operations: readonly Operation[]) => readonly Call[];
  start(options: LoadOptions): Load;
}

/** A reply whose type or fields do not match its request. */
export class MalformedReply extends Error {
  override readonly name = 'MalformedReply';
}

/** Requires a reply of this type with exactly these fields, and returns them. */
export function fieldsOf<Name extends string>(
  reply: Body,
  type: string,
  names: readonly Name[],
): Record<Name, unknown> {
  if (reply.type !== type) throw new MalformedReply(`the reply is ${JSON.stringify(reply.type)}, not "${type}"`);
  for (const name of names)
    if (!Object.hasOwn(reply, name)) throw new MalformedReply(`the ${type} lacks the field "${name}"`);
  const known = new Set<string>([...names, 'type', 'msg_id', 'in_reply_to']);
  const extra = Object.keys(reply).find((name) => !known.has(name));
  if (extra !== undefined) throw new MalformedReply(`the ${type} has the field "${extra}", which it must not have`);
  return reply as unknown as Record<Name, unknown>;
}

export function integerField(reply: Body, type: string, name: string): number {
  const value = fieldsOf(reply, type, [name])[name];
  if (!Number.isSafeInteger(value))
    throw new MalformedReply(`"${name}" of the ${type} is no integer: ${JSON.stringify(value)}`);
  return value as number;
}

export function listField(reply: Body, type: string, name: string): readonly unknown[] {
  const value = fieldsOf(reply, type, [name])[name];
  if (!Array.isArray(value)) throw new MalformedReply(`"${name}" of the ${type} is no list: ${JSON.stringify(value)}`);
  return value;
}
