/** Messages in flight between the replicas of a test cluster. */
import type { NodeId } from '@kvorum/common';
import { equalBytes, Reader, Writer } from '@kvorum/common';
import type { LogCodec } from '../src/replicated-log.ts';
import type { TestedTypes } from './log-cluster.ts';

export interface Packet<T extends TestedTypes> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: T['message'];
  /** The message as it was encoded when queued. The delivered message is decoded from these bytes. */
  readonly bytes: Uint8Array;
}

/** A packet filter. An absent field matches every packet. */
export interface Where<T extends TestedTypes> {
  readonly from?: NodeId;
  readonly to?: NodeId;
  readonly type?: T['message']['type'];
}

export function matches<T extends TestedTypes>(packet: Packet<T>, { from, to, type }: Where<T>): boolean {
  return (
    (from === undefined || packet.from === from) &&
    (to === undefined || packet.to === to) &&
    (type === undefined || packet.message.type === type)
  );
}

export function pack<T extends TestedTypes>(
  from: NodeId,
  to: NodeId,
  message: T['message'],
  codec: LogCodec<T>,
): Packet<T> {
  return { from, to, message, bytes: encode(message, codec) };
}

/** Decodes the packet's message for delivery. Throws if the message has changed since it was queued. */
export function unpack<T extends TestedTypes>(packet: Packet<T>, codec: LogCodec<T>): T['message'] {
  if (!equalBytes(encode(packet.message, codec), packet.bytes))
    throw new Error(`mutated in the queue: ${packet.message.type}`);
  return codec.readMessage(new Reader(packet.bytes));
}

/** Returns the name of a link, which is the same in both directions. */
export function linkOf(a: NodeId, b: NodeId): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

function encode<T extends TestedTypes>(message: T['message'], codec: LogCodec<T>): Uint8Array {
  const writer = new Writer();
  codec.writeMessage(writer, message);
  return writer.finish();
}
