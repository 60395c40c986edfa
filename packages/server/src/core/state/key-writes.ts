/** The keys and values that a command writes. Stateless. */
import type { Command } from '@kvorum/common';
import { unwrapped } from '@kvorum/common';

export interface KeyWrite {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value?: Uint8Array | undefined;
  /** What an `add` adds. */
  readonly delta?: bigint;
}

/** Stands for the result of an `add`, and is as long as any. */
const COUNTER = new Uint8Array(20);

/** What the command writes if its checks pass. */
export function writesOf(outer: Command): KeyWrite[] {
  const command = unwrapped(outer);
  const writes: KeyWrite[] = [];
  for (const step of 'operations' in command ? command.operations : [command]) {
    if (step.type === 'put' || step.type === 'delete') writes.push(step);
    else if (step.type === 'add') writes.push({ key: step.key, value: COUNTER, delta: step.delta });
    else if (step.type === 'cas' || step.type === 'cas-version') writes.push({ key: step.key, value: step.next });
  }
  return writes;
}
