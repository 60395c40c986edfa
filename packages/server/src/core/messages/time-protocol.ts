/**
 * The messages with which the members of a group agree on its downtime, and their encoding. A reply repeats the `id` of
 * its request. replication/ticks/downtime-credit.ts has the rules. Stateless.
 */
import type { Reader, Writer } from '@kvorum/common';
import { readKind } from '@kvorum/common';

export type TimeMessage =
  /** A leader asks a member for its estimate of the present log time, which must leave out the lost time. */
  | { readonly step: 'poll'; readonly id: number; readonly lostMs: number }
  | { readonly step: 'estimate'; readonly id: number; readonly logMs: number }
  /** A follower asks its leader for the present log time. The leader answers once it has credited the downtime. */
  | { readonly step: 'inquiry'; readonly id: number }
  /** The entries before `logLength` hold every credit so far. */
  | { readonly step: 'credited'; readonly id: number; readonly logMs: number; readonly logLength: number };

const steps = ['poll', 'estimate', 'inquiry', 'credited'] as const;

export function writeTimeMessage(writer: Writer, message: TimeMessage): void {
  writer.u8(steps.indexOf(message.step)).uint(message.id);
  if ('lostMs' in message) writer.uint(message.lostMs);
  if ('logMs' in message) writer.uint(message.logMs);
  if ('logLength' in message) writer.uint(message.logLength);
}

export function readTimeMessage(reader: Reader): TimeMessage {
  const step = readKind(reader, steps);
  const id = reader.uint();
  if (step === 'poll') return { step, id, lostMs: reader.uint() };
  if (step === 'estimate') return { step, id, logMs: reader.uint() };
  if (step === 'credited') return { step, id, logMs: reader.uint(), logLength: reader.uint() };
  return { step, id };
}
