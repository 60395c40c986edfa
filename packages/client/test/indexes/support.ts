import { z } from 'zod';
import type { Client } from '../../src/index.ts';
import { collect } from '../shared-cluster.ts';

export const schema = z.object({ email: z.string().optional(), team: z.string().optional() });

export const indexes = {
  email: { unique: true, key: (user: { email?: string }) => user.email },
  team: { key: (user: { team?: string }) => user.team },
};

export async function keysOf(records: AsyncIterable<{ key: string }> | Promise<{ key: string }[]>): Promise<string[]> {
  return (records instanceof Promise ? await records : await collect(records)).map(({ key }) => key);
}

/** Answers the client's requests to register an index as a full table does. */
export function refuseRegistrations(client: Client): void {
  const context = client.context();
  const submit = context.submit.bind(context);
  const noRoom = { reply: { type: 'result', result: { type: 'index-registered', state: undefined } } };
  context.submit = (operation, ...rest) =>
    operation.type === 'index-register' ? Promise.resolve(noRoom) : submit(operation, ...rest);
}

export { entriesOf } from '@kvorum/test-support/indexes';

/** The documented order of indexed values. */
export function compareValues(a: unknown, b: unknown): number {
  if (rankOf(a) !== rankOf(b)) return rankOf(a) - rankOf(b);
  if (typeof a !== 'string' && !Array.isArray(a)) return Number(a! > b!) - Number(a! < b!);
  const [left, right] = [partsOf(a), partsOf(b as string | unknown[])];
  const orders = left.slice(0, right.length).map((part, at) => compareValues(part, right[at]));
  return orders.find((order) => order !== 0) ?? left.length - right.length;
}

function rankOf(value: unknown): number {
  return ['boolean', 'object', 'bigint', 'number', 'string', 'tuple'].indexOf(
    Array.isArray(value) ? 'tuple' : typeof value,
  );
}

function partsOf(value: string | unknown[]): unknown[] {
  return typeof value === 'string' ? Array.from(value, (character) => character.codePointAt(0)) : value;
}
