/** The requests of snapshot reads and transactions, on a client core that has its layout. Stateless. */
import type { GroupId, Layout, PageEntry, Version, Versioned } from '@kvorum/common';
import { ANY_PAGE, groupOfKey, KvorumError } from '@kvorum/common';
import { addressOf } from '@kvorum/common/internal';
import { hasLog } from '../data-path/admission.ts';
import type { ClientCore } from '../client-core.ts';
import { submitting, unexpectedReply } from './requests.ts';
import type { KeyRead, PinnedReader, ReadHost } from './snapshot-read.ts';
import { readPinned } from './snapshot-read.ts';
import type { ClusterSnapshot, SnapshotOptions } from './snapshot.ts';
import { hasNoInstant, openSnapshot } from './snapshot.ts';
import type { Steps } from '../steps/steps.ts';
import { perform, performAll } from '../steps/steps.ts';
import { GroupSplitError } from '../routing/addresses.ts';

export type PinnedRead = KeyRead & Pick<PageEntry, 'expiresInMs' | 'lease'>;

/**
 * Returns the `ReadHost` of a client's core. With `pinsLifetimes`, the reads from a cluster snapshot also have their
 * TTLs and leases.
 */
export function readHost(core: ClientCore, pinsLifetimes = false): ReadHost {
  return {
    *read(keys) {
      const answers = yield* performAll(keys.map((key) => submitting(core, { type: 'get', key }, {})));
      return answers.map(({ reply, group }, index) => {
        if (reply.type !== 'value') throw unexpectedReply('get', reply);
        return { key: keys[index] as Uint8Array, found: reply.found, group, served: reply.served };
      });
    },
    removals: (keys) => readRemovals(core, keys),
    pin: () => pin(core, pinsLifetimes),
  };
}

/** Asks each group of the keys once. */
function* readRemovals(core: ClientCore, keys: readonly Uint8Array[]): Steps<Version[]> {
  const layout = core.layout as Layout;
  if (!hasLog(layout)) return keys.map(() => Infinity);
  const groups = keys.map((key) => groupOfKey(layout, key));
  const asked = new Map(groups.map((group, index) => [group, keys[index] as Uint8Array]));
  const bounds = new Map<GroupId, Version>();
  try {
    const requests = [...asked].map(([group, key]) =>
      submitting(core, { type: 'removals', key }, { address: addressOf(layout, group) }),
    );
    for (const { reply, group } of yield* performAll(requests)) {
      if (reply.type !== 'removals') throw unexpectedReply('removals', reply);
      bounds.set(group, reply.versionMax);
    }
  } catch (error) {
    if (!(error instanceof GroupSplitError)) throw error;
    return yield* readRemovals(core, keys);
  }
  return groups.map((group) => bounds.get(group) as Version);
}

/**
 * Reads the keys from a cluster snapshot. A snapshot needs every partition, so while one is unavailable, a transaction
 * reads the keys instead. Returns undefined if the cluster offers neither.
 */
export function* readAtOnce(core: ClientCore, keys: readonly Uint8Array[]): Steps<KeyRead[] | undefined> {
  try {
    return yield* readPinned(yield* pin(core, false, { failsFast: true }), keys);
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== 'unavailable') throw error;
  }
  return (yield* readInTransaction(core, keys)) ?? (yield* readPinned(yield* pin(core, false), keys));
}

function* pin(core: ClientCore, withLifetimes: boolean, options?: SnapshotOptions): Steps<PinnedReader | undefined> {
  if (!hasLog(core.layout as Layout)) return undefined;
  try {
    return pinnedReader(yield* openSnapshot(core, options), withLifetimes);
  } catch (error) {
    if (hasNoInstant(error)) return undefined;
    throw error;
  }
}

/** Returns undefined if the transaction is refused, because it needs the right to write, and has a limited size. */
function* readInTransaction(core: ClientCore, keys: readonly Uint8Array[]): Steps<KeyRead[] | undefined> {
  const operations = keys.map((key) => ({ type: 'get', key }) as const);
  const command = { type: 'atomic', key: keys[0] as Uint8Array, checks: [], operations } as const;
  try {
    const { reply, group } = yield* perform(submitting(core, command, {}));
    if (reply.type !== 'result' || reply.result.type !== 'committed') throw unexpectedReply('atomic', reply);
    return reply.result.results.map((result, index) => {
      if (result.type !== 'value') throw unexpectedReply('get', result);
      return { key: keys[index] as Uint8Array, found: result.found, group, served: reply.served };
    });
  } catch (error) {
    if (error instanceof KvorumError && ['forbidden', 'too-large'].includes(error.code)) return undefined;
    throw error;
  }
}

function pinnedReader(snapshot: ClusterSnapshot, withLifetimes: boolean): PinnedReader {
  const { layout } = snapshot;
  const scan = (key: Uint8Array) =>
    snapshot.page(groupOfKey(layout, key), { ...ANY_PAGE, detail: 'values', key, end: Uint8Array.of(...key, 0) });
  return {
    *read(keys) {
      const answers = withLifetimes
        ? (yield* performAll(keys.map(scan))).map(({ entries: [found], served }) => ({
            ...found,
            found: found as Versioned | undefined,
            served,
          }))
        : yield* performAll(keys.map((key) => snapshot.get(key)));
      return answers.map((answer, index) => {
        const key = keys[index] as Uint8Array;
        return { ...answer, key, group: groupOfKey(layout, key) };
      });
    },
    release: () => snapshot.release(),
  };
}
