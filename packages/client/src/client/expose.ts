/**
 * Makes calls out of their implementations: checks each as call-table.ts describes it, and passes it through the
 * boundary of calls.ts. An implementation therefore gets an object with known options, and may serve as a step of
 * another call. Stateless.
 */
import type { Call, CallScope } from '../calls/call.ts';
import { checkCall } from '../calls/call.ts';

export type Implementation = (...args: unknown[]) => unknown;

/** Replaces the methods of `target` with calls. `fullKey` turns the key of a call into the one that errors name. */
export function expose<Target>(
  scope: CallScope,
  calls: Readonly<Partial<Record<keyof Target, Call>>>,
  target: Target,
  fullKey?: (key: unknown) => unknown,
): Target {
  const methods = target as Record<string, Implementation>;
  for (const [name, call] of Object.entries(calls as Record<string, Call>)) {
    const implementation = (methods[name] as Implementation).bind(target);
    methods[name] = (...args) => makeCall(scope, call, implementation, args, fullKey);
  }
  return target;
}

export function makeCall(
  { context, boundary }: CallScope,
  call: Call,
  implementation: Implementation,
  args: unknown[],
  fullKey = (key: unknown) => key,
): unknown {
  const { at, kind, operation } = call;
  if (args[at] === undefined) args[at] = {};
  const start = (): unknown => {
    checkCall(call, context, args[at], args[at + 1]);
    return implementation(...args);
  };
  if (kind === 'local') return start();
  const key = fullKey(call.key?.(args[0] as never));
  if (kind === 'stream') return boundary.iterate(operation, key, start() as AsyncIterator<unknown>, 'waiting');
  if (kind === 'iterator') return boundary.iterate(operation, key, itemsOrFailure(start));
  return boundary.run(operation, key, start as () => Promise<unknown>, kind);
}

/** If `start` throws, returns an iterator whose first `next` rejects with that error. */
function itemsOrFailure(start: () => unknown): AsyncIterator<unknown> {
  try {
    return start() as AsyncIterator<unknown>;
  } catch (error) {
    return failing(error);
  }
}

async function* failing(error: unknown): AsyncGenerator<never> {
  // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- it passes on what was thrown
  yield await Promise.reject(error);
}
