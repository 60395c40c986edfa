/**
 * Warns when the body of `run` waits for the lock that it holds. Locks are not reentrant, so such a wait never ends by
 * itself.
 *
 * State: the enclosing runs of the present asynchronous context. Invariant: the context is tracked only while a body
 * runs, because tracking slows every promise of the process before Node.js 24.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { textDecoder } from './results.ts';

interface LockIdentity {
  /** `engine` identifies the connection, and `calls` the client or namespace. */
  readonly context: { readonly engine: object; readonly calls: { isWithin(other: object): boolean } };
  readonly name: Uint8Array;
  readonly permits: number;
}

interface HeldLock {
  readonly lease: { readonly signal: AbortSignal };
}

export interface RunningBody {
  /** Undefined once the body has ended. */
  held: HeldLock | undefined;
}

interface Run extends RunningBody {
  readonly lock: LockIdentity;
  hasWarned: boolean;
}

const enclosing = new AsyncLocalStorage<readonly Run[]>();
let bodies = 0;

export async function runBody<Held extends HeldLock, Result>(
  lock: LockIdentity,
  held: Held,
  body: (held: Held) => Result | PromiseLike<Result>,
): Promise<Result> {
  const run: Run = { lock, held, hasWarned: false };
  bodies += 1;
  try {
    return await enclosing.run([...holdingRuns(), run], body, held);
  } finally {
    run.held = undefined;
    bodies -= 1;
    if (bodies === 0) enclosing.disable();
  }
}

/** Warns if the enclosing runs hold every permit of the lock. */
export function warnIfNested({ context, name, permits }: LockIdentity): void {
  const same = holdingRuns().filter(
    ({ lock }) => lock.context.engine === context.engine && Buffer.compare(lock.name, name) === 0,
  );
  const innermost = same.at(-1);
  if (innermost === undefined || same.length < permits || innermost.hasWarned) return;
  innermost.hasWarned = true;
  const message =
    `a call inside run() of the lock ${JSON.stringify(textDecoder.decode(name))} asks for the same lock, so it waits for itself; ` +
    'locks are not reentrant: pass the held lock to the inner code instead';
  process.emitWarning(message, { type: 'KvorumWarning', code: 'KVORUM_NESTED_LOCK' });
}

/** Returns the bodies of `run` that enclose the caller and belong to these `calls`, or to a namespace within them. */
export function enclosingBodies(calls: object): readonly RunningBody[] {
  return (enclosing.getStore() ?? []).filter(
    ({ lock, held }) => lock.context.calls.isWithin(calls) && held !== undefined,
  );
}

function holdingRuns(): Run[] {
  return (enclosing.getStore() ?? []).filter(({ held }) => held?.lease.signal.aborted === false);
}
