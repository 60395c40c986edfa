/** A plausible sample of each command and query, for the server's fuzzer. The build fails if one is missing. */
import type { AtomicCommand, Command, GetBlock, GroupId, LeaseId, Query } from '@kvorum/common';
import { ANY_PAGE, encodeGets, encodeUtf8, NO_KEY } from '@kvorum/common';

export type Samples<Message extends { type: string }> = {
  readonly [Type in Message['type']]: () => Omit<Message & { type: Type }, 'type'>;
};

interface Chooser {
  pick<Choice>(choices: readonly Choice[]): Choice;
  oneIn(count: number): boolean;
}

/** Values that fit the state of the group which gets the command. */
interface Inputs {
  readonly mutator: Chooser;
  readonly key: Uint8Array;
  readonly expectedVersion: number;
  readonly lease: LeaseId;
  /** Another group. */
  readonly group: GroupId;
  readonly revision: number;
  /** The steps of a transaction in this group, and in the other one. */
  readonly steps: () => Omit<AtomicCommand, 'type'>;
  readonly otherSteps: () => Omit<AtomicCommand, 'type'>;
}

export const marker = encodeUtf8('users#index#umail,');
export const [record, entry] = [encodeUtf8('users/7'), encodeUtf8('users#index#umail,a')];

export function commandSamples(inputs: Inputs): Samples<Command> {
  const { mutator, key, expectedVersion, lease, group, revision, steps, otherSteps } = inputs;
  const value = encodeUtf8('7');
  return {
    put: () => ({ key, value }),
    cas: () => ({ key, expected: value, next: value }),
    'cas-version': () => ({ key, expectedVersion, next: value }),
    delete: () => ({ key }),
    add: () => ({ key, delta: 1n }),
    atomic: steps,
    distributed: () => ({ ...otherSteps(), key }),
    prepare: () => ({
      ...steps(),
      home: group,
      base: revision,
      ageMs: mutator.pick([undefined, 1]),
      kind: mutator.pick([undefined, 'netted', 'part'] as const),
    }),
    part: () => ({ ...steps(), number: mutator.pick([0, 1]) }),
    'end-parts': () => ({ key, count: mutator.pick([0, 1]) }),
    'decide-parts': () => ({ key: NO_KEY, base: revision, timeMs: 1, intents: [{ group, revision }] }),
    decide: () => ({
      ...steps(),
      base: revision,
      others: {
        type: 'verdict',
        outcome: { type: 'committed', version: 0, results: [{ type: 'written', version: revision }] },
        intents: [{ group, revision }],
      },
      owners: { checks: [0], operations: [0, 1, 0] },
    }),
    finish: () => ({
      key: NO_KEY,
      commit: [revision],
      abort: [revision - 1],
      decisions: [{ revision, decidedAt: 1, timeMs: 1 }],
    }),
    resolve: () => ({
      key: NO_KEY,
      group,
      kind: mutator.pick([undefined, 'part'] as const),
      intents: [{ revision, base: revision }],
    }),
    forget: () => ({ key: NO_KEY, group, revisions: [revision] }),
    'delete-range': () => ({ key, end: undefined }),
    'lease-grant': () => ({ key: NO_KEY, lease, ttlMs: 1000, remainingMs: 500 }),
    'lease-link': () => ({
      key: NO_KEY,
      lease,
      part: { group: mutator.pick([1, 2]), grantedAt: mutator.pick([1, 2]) },
    }),
    'lease-renew': () => ({ key: NO_KEY, leases: [lease, lease] }),
    'lease-revoke': () => ({ key: NO_KEY, lease }),
    'lease-break': () => ({ key: NO_KEY, lease }),
    'history-set': () => ({ key: NO_KEY, purges: false, isEnabled: true, ageMs: 1000, bytes: 1000, prefixes: [key] }),
    'history-hold': () => ({ key, end: undefined, id: 1, isHeld: mutator.oneIn(2) }),
    'record-backup': () => ({ key: NO_KEY, ageMs: mutator.pick([undefined, 5]), everyMs: 1000 }),
    'index-register': () => ({ key: marker, verifies: mutator.pick([undefined, revision]) }),
    'index-unregister': () => ({ key: marker, upTo: mutator.pick([undefined, 1]) }),
    'index-clean': () => ({ key: NO_KEY }),
    'purge-names': () => ({ key: NO_KEY, segment: mutator.pick([0, 1]), offsets: [0, 12] }),
    purge: () => ({ key, end: undefined }),
    reserve: () => ({ key, reads: [key], writes: [key], prolongs: mutator.pick([undefined, true] as const) }),
    'lease-list': () => ({ key: NO_KEY, after: 0 }),
    lock: () => ({
      key,
      lease,
      ttlMs: 1000,
      permits: mutator.pick([1, 2]),
      value,
      waits: mutator.oneIn(2),
      label: mutator.pick([undefined, 'host']),
    }),
    fence: () => ({ key: NO_KEY, after: 1, force: mutator.oneIn(2) }),
    idempotent: () => {
      const digest = (): Uint8Array => new Uint8Array(16).fill(mutator.pick([1, 2]));
      const command = { type: 'put', key, value } as const;
      return { key, idempotency: { key: digest(), fingerprint: digest() }, command };
    },
  };
}

export function querySamples(mutator: Chooser, key: Uint8Array): Samples<Query | GetBlock> {
  return {
    get: () => ({ key }),
    gets: () => encodeGets([key, key]),
    scan: () => ({ ...ANY_PAGE, end: key }),
    ttl: () => ({ key }),
    removals: () => ({ key }),
    usage: () => ({ key, end: undefined, offset: 1, separators: [Uint8Array.of(47)] }),
    'quota-use': () => ({ key: NO_KEY, epoch: 0, isExact: true }),
    record: () => ({ key }),
    'index-marks': () => ({ key: marker, after: 0 }),
    'index-entry': () => ({ key: entry, marker, detail: 'records', marksAfter: 0 }),
    'index-entries': () => ({ key: marker, end: entry, marker, detail: 'listed', reverse: false, keysMax: 2 }),
    'index-list': () => ({ key: NO_KEY }),
    history: () => ({
      key: NO_KEY,
      end: key,
      before: { segment: 1, offset: 9 },
      sinceWallMs: 0,
      version: 1,
      changesMax: 2,
      isDetailed: mutator.pick([true, undefined] as const),
    }),
    'lock-state': () => ({ key, token: 1 }),
    'lock-list': () => ({ key: NO_KEY, end: key, locksMax: 2 }),
  };
}
