/** What a feature adds to the state machine: the functions that run its commands, and answer its queries. */
import type { Answer, Command, Query, Version } from '@kvorum/common';
import type { Overdue } from '../overdue.ts';
import type { ApplyContext, Execution, QueryTime } from '../state-machine.ts';
import type { Tables } from '../tables.ts';
import type { Footprint } from './footprints.ts';

export interface Executor<C> extends Footprint<C> {
  run(tables: Tables, command: C, revision: Version, context: ApplyContext): Execution;
}

/** `overdue` has the keys and leases that are past their deadline at `now`, but are still in the tables. */
export type Answerer<Q> = (tables: Tables, query: Q, overdue: Overdue | undefined, now: QueryTime) => Answer;

type Executors = { readonly [T in Command['type']]: Executor<Extract<Command, { type: T }>> };
type Answerers = { readonly [T in Query['type']]: Answerer<Extract<Query, { type: T }>> };

/** The handler of every command and query, by its type. */
export type Handlers = Executors & Answerers;

/** Types the handlers of one feature, so that the compiler can tell which ones all features together lack. */
export function defineHandlers<Type extends keyof Handlers>(
  handlers: Partial<Handlers> & Record<Type, unknown>,
): Pick<Handlers, Type> {
  return handlers as Pick<Handlers, Type>;
}
