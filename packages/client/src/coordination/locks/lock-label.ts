/** The label that names a claim's process in listings. */
import { hostname } from 'node:os';
import { errorOf, lockLabelProblem } from '@kvorum/common/internal';
import { badArgument } from '../../calls/options/arguments.ts';

/** The longest host name in a label. It leaves space for the pid, even at three bytes per character. */
const HOST_LENGTH_MAX = 80;

let processLabel: string | undefined;

/** Returns the `label` of a lock's options, or the default. */
export function checkLabel(label: unknown): string {
  if (label === undefined) return (processLabel ??= `${hostName()} pid ${process.pid}`);
  if (typeof label !== 'string') throw badArgument('label must be a string', label);
  const problem = lockLabelProblem(label);
  if (problem !== undefined) throw errorOf(problem);
  return label;
}

/**
 * Returns the host name for a label. Never throws, so that a claim cannot fail here: a sandbox may deny the call, and
 * Linux allows any bytes in a host name.
 */
function hostName(): string {
  try {
    const name = hostname().slice(0, HOST_LENGTH_MAX);
    if (lockLabelProblem(name) === undefined) return name;
  } catch {
    // The pid alone is still of use.
  }
  return 'unknown host';
}
