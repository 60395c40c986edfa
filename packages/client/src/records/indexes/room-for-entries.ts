/** Makes room in a command for the steps that maintain indexes. Stateless. */
import type { AtomicCommand } from '@kvorum/common';
import { stepBytes } from '@kvorum/common/internal';
import { extensionCheck, formOf } from '../../core/procedures/transaction-form.ts';
import type { ClientContext } from '../../calls/context.ts';

/**
 * Gives a command the limits of the extended form if it exceeds the ordinary ones. Entries multiply its steps, and a
 * transaction that fits a plain bucket should fit one with indexes too.
 */
export function withRoomForEntries({ core, random }: ClientContext, command: AtomicCommand): AtomicCommand {
  const { checks, operations, key } = command;
  // The routing key counts against the limits too.
  const form = formOf([{ type: 'exists', key }, ...checks], operations, stepBytes);
  if (core.layout === undefined || form === 'ordinary') return command;
  return { ...command, checks: [...checks, extensionCheck(key, core.layout, random)] };
}
