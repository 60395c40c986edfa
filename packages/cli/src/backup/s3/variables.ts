/** Reads AWS's environment variables. */
import type { Environment } from '../../text/style.ts';
import { UsageError } from '../../text/words.ts';

/** A value that came from a file often ends with a line break. */
export function variable(env: Environment, name: string): string | undefined {
  const value = env[name]?.trim() ?? '';
  if (/[^ -~]/.test(value)) throw new UsageError(`${name} holds a line break or a character outside ASCII`);
  return value === '' ? undefined : value;
}

/** Returns "" for a variable that is not set. For undefined, AWS's SDK would read the process's own environment. */
export function textOf(env: Environment, name: string): string {
  return env[name]?.trim() ?? '';
}

export function isEnabled(env: Environment, name: string): boolean {
  const value = textOf(env, name).toLowerCase();
  if (!['', 'true', 'false'].includes(value)) throw new UsageError(`${name} must be true or false`);
  return value === 'true';
}
