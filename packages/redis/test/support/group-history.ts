/**
 * Checks the history of one consumer group whose consumers claim no entries of others. Stateless.
 *
 * A call with an unknown outcome may take effect at any time after its invocation, or never.
 *
 * 1. An entry is delivered as new at most once, and only one consumer ever sees it.
 * 2. A delivered entry stays pending until an XACK of it is invoked.
 * 3. An entry is not pending after an XACK of it has returned, and at most one XACK removes it.
 * 4. A pending entry was delivered, or a read with an unknown outcome accounts for it.
 * 5. In the end, the stream has every added entry, and each of its entries is acknowledged.
 */
import type { Answer } from '@kvorum/test-support/redis/caller';

export type Timing = Pick<Answer, 'outcome' | 'invokedAt' | 'returnedAt'>;

export interface GroupHistory {
  /** The ids that XADD returned. */
  readonly added: string[];
  /** The calls of XREADGROUP for at most `count` new entries. */
  readonly reads: (Timing & { consumer: string; count: number; ids: string[] })[];
  /** The successful listings of all pending entries of a consumer. */
  readonly listings: (Timing & { consumer: string; ids: string[] })[];
  readonly acks: (Timing & { id: string; wasPending: boolean })[];
}

export interface FinalState {
  readonly stream: readonly string[];
  readonly pending: readonly string[];
}

/** Returns the violations. */
export function checkGroupHistory(history: GroupHistory, final: FinalState): string[] {
  const acks = new Map<string, GroupHistory['acks']>();
  for (const ack of history.acks)
    if (ack.outcome !== 'not-applied') acks.set(ack.id, [...(acks.get(ack.id) ?? []), ack]);
  return [
    ...checkOwners(history),
    ...checkListings(history, acks),
    ...checkAcks(acks),
    ...checkEnd(history, acks, final),
  ];
}

/** The XACKs of each id that may have taken effect. */
type Acks = ReadonlyMap<string, GroupHistory['acks']>;

function* checkOwners({ reads, listings }: GroupHistory): Iterable<string> {
  const owners = new Map<string, string>();
  const unseenDeliveries = new Map<string, number>();
  for (const { consumer, ids, outcome, count } of reads) {
    if (outcome === 'unknown') unseenDeliveries.set(consumer, (unseenDeliveries.get(consumer) ?? 0) + count);
    for (const id of ids) {
      if (owners.has(id)) yield `${id} was delivered twice`;
      owners.set(id, consumer);
    }
  }
  for (const { consumer, ids } of listings)
    for (const id of ids) {
      if (!owners.has(id)) {
        const left = unseenDeliveries.get(consumer) ?? 0;
        if (left <= 0) yield `${id} was pending without a delivery`;
        unseenDeliveries.set(consumer, left - 1);
        owners.set(id, consumer);
      }
      if (owners.get(id) !== consumer) yield `${id} went to two consumers`;
    }
}

function* checkListings({ reads, listings }: GroupHistory, acks: Acks): Iterable<string> {
  const deliveries = reads.flatMap(({ consumer, returnedAt, ids }) =>
    ids.map((id) => {
      const pendingUntil = Math.min(...(acks.get(id) ?? []).map(({ invokedAt }) => invokedAt));
      return { id, consumer, pendingFrom: returnedAt, pendingUntil };
    }),
  );
  for (const { consumer, ids, invokedAt, returnedAt } of listings) {
    for (const id of ids)
      if (acks.get(id)?.some((ack) => ack.returnedAt < invokedAt)) yield `the XACK of ${id} was lost`;
    for (const delivery of deliveries) {
      const isPending = delivery.pendingFrom < invokedAt && returnedAt < delivery.pendingUntil;
      if (isPending && delivery.consumer === consumer && !ids.includes(delivery.id))
        yield `the delivery of ${delivery.id} was lost`;
    }
  }
}

function* checkAcks(acks: Acks): Iterable<string> {
  for (const [id, calls] of acks) {
    if (calls.filter(({ wasPending }) => wasPending).length > 1) yield `the XACK of ${id} was lost`;
    const removers = calls.filter(({ outcome, wasPending }) => wasPending || outcome === 'unknown');
    for (const { returnedAt } of calls)
      if (!removers.some(({ invokedAt }) => invokedAt < returnedAt)) yield `the delivery of ${id} was lost`;
  }
}

function* checkEnd({ added, reads }: GroupHistory, acks: Acks, final: FinalState): Iterable<string> {
  const stream = new Set(final.stream);
  if (new Set(added).size < added.length) yield 'two entries got the same id';
  for (const id of new Set([...added, ...reads.flatMap(({ ids }) => ids)]))
    if (!stream.has(id)) yield `the stream lacks ${id}`;
  for (const id of stream) if (!acks.has(id)) yield `${id} was never acknowledged`;
  for (const id of final.pending) yield `${id} is still pending`;
}
