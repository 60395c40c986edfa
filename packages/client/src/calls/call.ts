/**
 * The description of a call of the application, and the checks that follow from it. client/call-table.ts describes all
 * calls. Stateless.
 */
import type { Boundary } from './boundary/calls.ts';
import { refuseInAttempt } from './boundary/enclosing-attempts.ts';
import type { ClientScope } from './client-scope.ts';
import type { ClientContext } from './context.ts';
import type { OptionNames } from './options/unknown-options.ts';
import { refuseUnknownOptions } from './options/unknown-options.ts';

/** The client or namespace that a call is made on. */
export interface CallScope extends ClientScope {
  readonly boundary: Boundary;
}

/** A row of the table. */
interface Row {
  /** The index of the options among the arguments. */
  readonly at: number;
  readonly options: object;
  /**
   * By default, a call returns a promise that `close` awaits. The other kinds:
   *
   * - `waiting`: a promise that depends on other processes, so `close` does not await it.
   * - `iterator`: an iterator that ends. Its first `next` reports a refusal.
   * - `stream`: an iterator that does not end. The call throws a refusal.
   * - `local`: an object that the call returns at once. The call throws a refusal.
   */
  readonly kind?: 'waiting' | 'iterator' | 'stream' | 'local';
  /** Takes the first argument, and returns the key that errors name. */
  readonly key?: (first: never) => unknown;
  /**
   * Set if the options shape a write, so that an object after them is refused. A call that always writes `keys` is also
   * refused within the function of a transaction.
   */
  readonly writes?: 'keys' | 'other';
}

export interface Call extends Row {
  /** The name in `KvorumError.operation` and in traces, such as `bucket.put`. */
  readonly operation: string;
  /** The name in a refusal of its options, such as "a bucket's put". */
  readonly title: string;
}

/** The row that a method's signature demands. The options are its last parameter. */
type RowOf<Method> = Method extends (...args: infer Args) => infer Result
  ? Row &
      (Required<Args> extends [...infer Before, infer Options]
        ? { at: Before['length']; options: OptionNames<NonNullable<Options>> }
        : { at: 0 }) &
      (Result extends Promise<unknown> ? { kind?: 'waiting' } : { kind: 'iterator' | 'stream' | 'local' })
  : never;

type MethodName<Api> = string &
  { [Name in keyof Api]: Api[Name] extends (...args: never) => unknown ? Name : never }[keyof Api];

/** Does not compile if a method of `Api` or one of its options is missing. */
export type Rows<Api> = { readonly [Name in MethodName<Api>]: RowOf<Api[Name]> };

type CallTable<Api> = Readonly<Record<MethodName<Api>, Call>>;

/** `prefix` precedes the name of a method in `operation`, and `titlePrefix` in `title`. */
export function callTable<Api>(prefix: string, rows: Rows<Api>, titlePrefix = prefix): CallTable<Api> {
  const calls = Object.entries<Row>(rows).map(([name, row]) => [
    name,
    { ...row, operation: prefix + name, title: titlePrefix + name },
  ]);
  return Object.fromEntries(calls) as CallTable<Api>;
}

/** Throws `bad-request` unless the call is allowed with these options. `extra` is the argument after them. */
export function checkCall(call: Call, context: ClientContext, options: unknown, extra?: unknown): void {
  if (call.writes === 'keys') refuseInAttempt(context);
  refuseUnknownOptions(call.title, options, call.options, call.writes === undefined ? undefined : extra);
}
