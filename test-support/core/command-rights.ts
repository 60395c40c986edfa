/** Who may send each command and query. The build fails if one is missing. The server's rules.test.ts sends them. */
import type { Command, GetBlock, Query, WrappedCommand } from '@kvorum/common';
import { ANY_PAGE, encodeGets, encodeUtf8 as b, NO_KEY, withIdempotency } from '@kvorum/common';
import { READ_HISTORY_POLICY } from '@kvorum/common/internal';

export const ADMINS = ['node', 'admin'];
export const ALL_WRITERS = [...ADMINS, 'writer'];
export const WRITERS = [...ALL_WRITERS, 'app-writer'];
export const ALL_READERS = [...ALL_WRITERS, 'reader'];
export const READERS = [...ALL_READERS, 'app-writer', 'app-reader'];

export const PREFIXES = [b('app/'), b('etc')];
export const INSIDE = ['app/', 'app/k', 'etcd'];
export const OUTSIDE = ['app', 'app.', 'app0', 'App/k', 'xapp/', 'et', ''];

const [LEASE, value] = [1024, b('1')];
export const allowedKey = b('app/a');

const digest = new Uint8Array(16);
export const once = (command: WrappedCommand): Command =>
  withIdempotency(command, { key: digest, fingerprint: digest });

const share = { key: allowedKey, base: 0, checks: [], operations: [] };
const others = { type: 'verdict', outcome: { type: 'committed', version: 0, results: [] }, intents: [] } as const;

/** The marker of an index of a bucket within the prefixes, and of one whose records alone are within them. */
export const MARKERS = [
  [b('app/users#index#umail,'), WRITERS, READERS],
  [b('app#index#umail,'), ALL_WRITERS, ALL_READERS],
] as const;

/** The other commands, each with the credentials that may send it. */
export const groupWide = {
  // Validation then refuses these six from every client.
  'decide-parts': [[{ type: 'decide-parts', key: NO_KEY, base: 0, timeMs: 0, intents: [] }, ALL_WRITERS]],
  prepare: [[{ type: 'prepare', ...share, home: 1, ageMs: 0 }, ALL_WRITERS]],
  decide: [[{ type: 'decide', ...share, others, owners: { checks: [], operations: [] } }, ALL_WRITERS]],
  finish: [[{ type: 'finish', key: NO_KEY, commit: [], abort: [] }, ALL_WRITERS]],
  resolve: [[{ type: 'resolve', key: NO_KEY, group: 1, intents: [] }, ALL_WRITERS]],
  forget: [[{ type: 'forget', key: NO_KEY, group: 1, revisions: [] }, ALL_WRITERS]],
  'delete-range': [
    [{ type: 'delete-range', key: b('app/'), end: b('app0') }, WRITERS],
    [{ type: 'delete-range', key: b('app/'), end: b('app0\0') }, ALL_WRITERS],
    [{ type: 'delete-range', key: b('app/'), end: undefined }, ALL_WRITERS],
    [{ type: 'delete-range', key: b('app'), end: b('app0') }, ALL_WRITERS],
  ],
  'lease-grant': [
    [{ type: 'lease-grant', key: NO_KEY, lease: LEASE, ttlMs: 1000, remainingMs: 1000 }, WRITERS],
    [once({ type: 'lease-grant', key: NO_KEY, lease: LEASE, ttlMs: 1000, remainingMs: 1000 }), WRITERS],
  ],
  'lease-link': [[{ type: 'lease-link', key: NO_KEY, lease: LEASE, part: undefined }, WRITERS]],
  'lease-renew': [[{ type: 'lease-renew', key: NO_KEY, leases: [LEASE] }, WRITERS]],
  'lease-revoke': [[{ type: 'lease-revoke', key: NO_KEY, lease: LEASE }, WRITERS]],
  'history-hold': [
    [{ type: 'history-hold', key: b('app/'), end: b('app0'), id: 1, isHeld: true }, WRITERS],
    [{ type: 'history-hold', key: b('app/'), end: undefined, id: 1, isHeld: true }, ALL_WRITERS],
  ],
  'record-backup': [[{ type: 'record-backup', key: NO_KEY, ageMs: 0, everyMs: 0 }, ALL_WRITERS]],
  'index-register': MARKERS.map(([key, allowed]) => [{ type: 'index-register', key }, allowed]),
  'index-unregister': MARKERS.map(([key, allowed]) => [{ type: 'index-unregister', key }, allowed]),
  'index-clean': [[{ type: 'index-clean', key: NO_KEY }, ALL_WRITERS]],
  'history-set': [[READ_HISTORY_POLICY, ADMINS]],
  purge: [[{ type: 'purge', key: b('app/a'), end: b('app/b') }, ADMINS]],
  'purge-names': [[{ type: 'purge-names', key: NO_KEY, segment: 0, offsets: [0] }, ADMINS]],
  'lease-break': [[{ type: 'lease-break', key: NO_KEY, lease: LEASE }, ADMINS]],
  'lease-list': [[{ type: 'lease-list', key: NO_KEY, after: 0 }, WRITERS]],
  fence: [
    [{ type: 'fence', key: NO_KEY, after: 0, force: false }, ALL_WRITERS],
    [{ type: 'fence', key: NO_KEY, after: 0, force: true }, ADMINS],
  ],
} satisfies { [Type in Command['type']]?: (readonly [Command, readonly string[]])[] };

/** The commands that a writer may send if its prefixes contain their key. */
export const commands: Record<Exclude<Command['type'], keyof typeof groupWide>, (key: string) => Command> = {
  put: (key) => ({ type: 'put', key: b(key), value }),
  cas: (key) => ({ type: 'cas', key: b(key), expected: undefined, next: value }),
  'cas-version': (key) => ({ type: 'cas-version', key: b(key), expectedVersion: 0, next: b('') }),
  delete: (key) => ({ type: 'delete', key: b(key) }),
  add: (key) => ({ type: 'add', key: b(key), delta: 1n }),
  atomic: (key) => ({ type: 'atomic', key: b(key), checks: [], operations: [] }),
  distributed: (key) => ({ type: 'distributed', key: b(key), checks: [], operations: [] }),
  part: (key) => ({
    type: 'part',
    key: allowedKey,
    number: 1,
    checks: [],
    operations: [{ type: 'delete', key: b(key) }],
  }),
  'end-parts': (key) => ({ type: 'end-parts', key: b(key), count: 1 }),
  lock: (key) => ({ type: 'lock', key: b(key), lease: LEASE, ttlMs: 1000, permits: 1, value, waits: true }),
  reserve: (key) => ({ type: 'reserve', key: b(INSIDE[0] as string), reads: [b(key)], writes: [] }),
  idempotent: (key) => once({ type: 'put', key: b(key), value }),
};

function scan(start: string, end: string | undefined, allowed: readonly string[]) {
  const query = { ...ANY_PAGE, key: b(start), end: end === undefined ? undefined : b(end) };
  return [false, true].map(
    (reverse) => [`scan "${start}" to "${end}", reverse ${reverse}`, { ...query, reverse }, allowed] as const,
  );
}

function historyOf(start: string, end?: string): Query {
  const page = { before: undefined, sinceWallMs: 0, version: undefined, changesMax: 1000 };
  return { type: 'history', key: b(start), end: end === undefined ? undefined : b(end), ...page };
}

export const queries: Record<(Query | GetBlock)['type'], (readonly [string, Query | GetBlock, readonly string[]])[]> = {
  get: [...INSIDE, ...OUTSIDE].map((key) => [
    `get "${key}"`,
    { type: 'get', key: b(key) },
    INSIDE.includes(key) ? READERS : ALL_READERS,
  ]),
  ttl: ['etcd', 'app.'].map((key) => [
    `ttl "${key}"`,
    { type: 'ttl', key: b(key) },
    INSIDE.includes(key) ? READERS : ALL_READERS,
  ]),
  'lock-state': ['etcd', 'app.'].map((key) => [
    `lock-state "${key}"`,
    { type: 'lock-state', key: b(key), token: 0 },
    INSIDE.includes(key) ? READERS : ALL_READERS,
  ]),
  record: ['etcd', 'app.'].map((key) => [
    `record "${key}"`,
    { type: 'record', key: b(key) },
    INSIDE.includes(key) ? READERS : ALL_READERS,
  ]),
  usage: [
    ['the usage of a prefix', { type: 'usage', key: b('app/'), end: b('app0'), offset: 0, separators: [] }, READERS],
    [
      'the usage past a prefix',
      { type: 'usage', key: b('app/'), end: undefined, offset: 0, separators: [] },
      ALL_READERS,
    ],
  ],
  'index-marks': MARKERS.map(([key, , allowed], place) => [
    `marks ${place}`,
    { type: 'index-marks', key, after: 0 },
    allowed,
  ]),
  'index-entry': MARKERS.map(([marker, , allowed], place) => [
    `index entry ${place}`,
    { type: 'index-entry', key: allowedKey, marker, detail: 'records' },
    allowed,
  ]),
  'index-entries': MARKERS.map(([marker, , allowed], place) => [
    `index entries ${place}`,
    { type: 'index-entries', key: marker, end: marker, marker, detail: 'records', reverse: false, keysMax: 1 },
    allowed,
  ]),
  'index-list': [['all indexes', { type: 'index-list', key: allowedKey }, ALL_READERS]],
  'quota-use': [['the use of the quotas', { type: 'quota-use', key: NO_KEY, epoch: 0, isExact: true }, READERS]],
  removals: ['etcd', 'app.'].map((key) => [
    `removals "${key}"`,
    { type: 'removals', key: b(key) },
    INSIDE.includes(key) ? READERS : ALL_READERS,
  ]),
  history: [
    ['the history of a prefix', historyOf('app/', 'app0'), READERS],
    ['the history past a prefix', historyOf('app/'), ALL_READERS],
    ['the history before a prefix', historyOf('', 'app0'), ALL_READERS],
  ],
  'lock-list': [
    ['locks in a prefix', { type: 'lock-list', key: b('app/'), end: b('app0'), locksMax: 1 }, READERS],
    ['locks past a prefix', { type: 'lock-list', key: b('app/'), end: undefined, locksMax: 1 }, ALL_READERS],
    ['locks before a prefix', { type: 'lock-list', key: NO_KEY, end: b('app0'), locksMax: 1 }, ALL_READERS],
  ],
  gets: [...INSIDE, ...OUTSIDE].map((key) => [
    `get "${key}" in a batch`,
    encodeGets([b('app/a'), b(key), b('etc')]),
    INSIDE.includes(key) ? READERS : ALL_READERS,
  ]),
  scan: [
    ...scan('app/', 'app0', READERS),
    ...scan('app/a', 'app/b', READERS),
    ...scan('', '', READERS),
    ...scan('app', 'app0', ALL_READERS),
    ...scan('app/', 'app0\0', ALL_READERS),
    ...scan('app/', undefined, ALL_READERS),
    ...scan('app/', 'etd', ALL_READERS),
    ...scan('', undefined, ALL_READERS),
  ],
};
