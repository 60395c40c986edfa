/** Puts a time limit on a synchronous call. State: the script that makes the calls, from the first one on. */
import { createContext, Script } from 'node:vm';

let caller: { readonly script: Script; readonly globals: { call?: (() => unknown) | undefined } } | undefined;

/** Returns undefined if it had to stop the call. The call's `catch` and `finally` blocks do not run then. */
export function callWithin<Result>(limitMs: number, call: () => Result): Result | undefined {
  caller ??= { script: new Script('call()'), globals: createContext() };
  const { script, globals } = caller;
  globals.call = call;
  try {
    return script.runInContext(globals, { timeout: limitMs }) as Result;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return undefined;
    throw error;
  } finally {
    globals.call = undefined;
  }
}
