/** The requests of snapshot reads and transactions, on a client core that has its layout. Stateless. */
import type { Layout, PageEntry, Versioned } from '@kvorum/common';
import { ANY_PAGE, groupOfKey } from '@kvorum/common';
import { hasDistributed } from '../data-path/admission.ts';
import type { ClientCore } from '../client-core.ts';
import { submitting, unexpectedReply } from './requests.ts';
import type { KeyRead, PinnedReader, ReadHost } from './snapshot-read.ts';
import type { ClusterSnapshot } from './snapshot.ts';
import { hasNoInstant, openSnapshot } from './snapshot.ts';
import { performAll } from '../steps/steps.ts';

export type PinnedRead = KeyRead & Pick<PageEntry, 'expiresInMs' | 'lease'>;

/**
 * Returns the `ReadHost` of a client's core. With `pinsLifetimes`, the reads from a cluster snapshot also have their
 * TTLs and leases.
 */
export function readHost(core: ClientCore, pinsLifetimes = false): ReadHost {
  function* ask(type: 'get' | 'removals', keys: readonly Uint8Array[]) {
    const answers = yield* performAll(keys.map((key) => submitting(core, { type, key }, {})));
    return answers.map((answer, index) => ({ ...answer, key: keys[index] as Uint8Array }));
  }
  return {
    *read(keys) {
      return (yield* ask('get', keys)).map(({ key, reply, group }) => {
        if (reply.type !== 'value') throw unexpectedReply('get', reply);
        return { key, found: reply.found, group, served: reply.served };
      });
    },
    *removals(keys) {
      if (!hasDistributed(core.layout as Layout)) return keys.map(() => Infinity);
      return (yield* ask('removals', keys)).map(({ reply }) => {
        if (reply.type !== 'removals') throw unexpectedReply('removals', reply);
        return reply.versionMax;
      });
    },
    *pin() {
      if (!hasDistributed(core.layout as Layout)) return undefined;
      try {
        return pinnedReader(core.layout as Layout, yield* openSnapshot(core), pinsLifetimes);
      } catch (error) {
        if (hasNoInstant(error)) return undefined;
        throw error;
      }
    },
  };
}

function pinnedReader(layout: Layout, snapshot: ClusterSnapshot, withLifetimes: boolean): PinnedReader {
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
