/** Every type of request and operation against every kind of credential, at a follower that must forward. */
import type {
  AccessRequest,
  ClusterChange,
  Credential,
  RequestBody,
  TransactionCheck,
  TransactionOperation,
} from '@kvorum/common';
import { ANY_PAGE, keysWith, mapKeyToBytes, NO_EXPIRY } from '@kvorum/common';
import { definitionOf, hiddenKinds } from '@kvorum/common/internal';
import fc from 'fast-check';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  ADMINS,
  ALL_READERS,
  ALL_WRITERS,
  allowedKey,
  commands,
  groupWide,
  INSIDE,
  MARKERS,
  once,
  OUTSIDE,
  PREFIXES,
  queries,
  READERS,
  WRITERS,
} from '@kvorum/test-support/core/command-rights';
import { runsOf } from '@kvorum/test-support/sample';
import type { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { at, NODE_CERTIFICATE } from '@kvorum/test-support/core/memory-cluster';
import {
  access,
  ANONYMOUS,
  Caller,
  create,
  enforce,
  execute,
  formSecured,
  get,
  list,
  manage,
  outcome,
  revoke,
  status,
  toGroup,
  token,
} from '@kvorum/test-support/core/secured-cluster';
import { b, put } from '@kvorum/test-support/core/values';
import { hasKey, hasRange } from '../../../../src/core/state/token-prefixes.ts';
import { isWithin } from '../../../../src/core/node/access/rules.ts';

const VALID = [...READERS, 'monitor'];
const INVALID = ['none', 'unknown', 'expired', 'revoked'];

const [value, expiry] = [b('1'), NO_EXPIRY];

/** A name, the request, and who may send it. */
type Row = readonly [string, RequestBody, readonly string[]];

const checks: Record<TransactionCheck['type'], (key: Uint8Array) => TransactionCheck> = {
  version: (key) => ({ type: 'version', key, version: 0 }),
  exists: (key) => ({ type: 'exists', key }),
  value: (key) => ({ type: 'value', key, value }),
  lock: (key) => ({ type: 'lock', key, token: 1 }),
  'absent-or-value': (key) => ({ type: 'absent-or-value', key, value }),
};

const operations: Record<TransactionOperation['type'], (key: Uint8Array) => TransactionOperation> = {
  put: (key) => ({ type: 'put', key, value, expiry }),
  delete: (key) => ({ type: 'delete', key }),
  add: (key) => ({ type: 'add', key, delta: 1n, expiry }),
  get: (key) => ({ type: 'get', key }),
  touch: (key) => ({ type: 'touch', key, expiry }),
  'delete-entry': (key) => ({ type: 'delete-entry', key, holder: value }),
};

/** The key in question comes last, behind allowed ones. */
const transactions = (['atomic', 'distributed'] as const).flatMap((kind) =>
  ['etcd', 'app.'].flatMap((key) => transactionRows(kind, key)),
);

function transactionRows(kind: 'atomic' | 'distributed', key: string): Row[] {
  const allowed = INSIDE.includes(key) ? WRITERS : ALL_WRITERS;
  const start = {
    type: kind,
    key: allowedKey,
    checks: [checks.exists(allowedKey)],
    operations: [operations.get(allowedKey)],
  } as const;
  return [
    [
      `${kind} idempotent step "${key}"`,
      execute(1, [once({ ...start, operations: [operations.get(b(key))] })]),
      allowed,
    ],
    ...Object.entries(checks).map(([type, check]): Row => [
      `${kind} check ${type} "${key}"`,
      execute(1, [{ ...start, checks: [...start.checks, check(b(key))] }]),
      allowed,
    ]),
    ...Object.entries(operations).map(([type, step]): Row => [
      `${kind} step ${type} "${key}"`,
      execute(1, [{ ...start, operations: [...start.operations, step(b(key))] }]),
      allowed,
    ]),
  ];
}

/** Each step's own key is allowed, so only the index that it names can forbid it. */
const indexSteps = MARKERS.flatMap(([marker, allowed]) => {
  const named = { key: allowedKey, marker, entry: marker, record: allowedKey, entries: [], since: 0, sequence: 1 };
  const put = { ...operations.put(allowedKey), covers: [named] };
  const types = ['cover', 'mark', 'unmark', 'drop-orphan', 'relist-orphan'];
  return [
    ...['index', 'orphan'].map((type) => ({ checks: [{ type, ...named }], operations: [] })),
    ...[put, ...types.map((type) => ({ type, ...named }))].map((step) => ({ checks: [], operations: [step] })),
  ].map((steps) => [once({ type: 'atomic', key: allowedKey, ...steps }), allowed] as const);
});

const groupWideWrites = [...Object.values(groupWide), indexSteps]
  .flat()
  .map(([command, allowed], place): Row => [
    `${command.type} ${place}`,
    execute(1, [put('app/a', ''), command]),
    allowed,
  ]);

const writes = Object.entries(commands).flatMap(([type, command]) =>
  [...INSIDE, ...OUTSIDE].flatMap((key): Row[] => {
    const allowed = INSIDE.includes(key) ? WRITERS : ALL_WRITERS;
    return [
      [`${type} "${key}"`, execute(1, [command(key)]), allowed],
      [`${type} "${key}" in a batch`, execute(1, [put('app/a', ''), command(key), put('etc', '')]), allowed],
    ];
  }),
);

const reads = Object.values(queries)
  .flat()
  .flatMap(([name, query, allowed]): Row[] => [
    [name, toGroup({ type: 'read', group: 1, query }), allowed],
    [
      `local ${name}`,
      toGroup({ type: 'local-read', group: 1, query, floor: 0, ageMsMax: 0, after: undefined }),
      allowed,
    ],
  ]);

const changes: { [Type in ClusterChange['type']]: Extract<ClusterChange, { type: Type }> } = {
  add: { type: 'add', addresses: [at(9)] },
  drain: { type: 'drain', nodes: [3] },
  rebalance: { type: 'rebalance' },
  replication: { type: 'replication', factor: 1 },
  cancel: { type: 'cancel' },
  recover: { type: 'recover', epoch: 1, lost: [], revision: 0, groups: [] },
};

const management: Record<AccessRequest['type'], Row> = {
  create: ['create', create('new', 'reader'), ADMINS],
  list: ['list', list, ADMINS],
  revoke: ['revoke', revoke('new'), ADMINS],
  enforce: ['enforce', enforce, ADMINS],
  fetch: ['fetch', access({ type: 'fetch', clusterId: '', version: 0 }), ['node']],
  backup: ['token backup', access({ type: 'backup' }), ADMINS],
  restore: [
    'token restore',
    access({ type: 'restore', dryRun: false, set: { tokens: [], revoked: [], seeded: [] } }),
    ADMINS,
  ],
};

const join = {
  type: 'check-in',
  instance: 'i',
  clusterId: undefined,
  protocol: undefined,
  replaces: undefined,
} as const;

/** `credit` and `cancel` have no reply, and act only on a stream that was allowed. */
const table: Record<Exclude<RequestBody['type'], 'credit' | 'cancel'>, readonly Row[]> = {
  layout: [['layout', { type: 'layout' }, VALID]],
  status: [['status', status, VALID]],
  clients: [
    ['list clients', { type: 'clients', filter: {}, disconnect: false }, VALID],
    ['disconnect clients', { type: 'clients', filter: {}, disconnect: true }, ADMINS],
  ],
  group: [
    ['revision', toGroup({ type: 'revision', group: 1, atLeast: 0 }), READERS],
    ['open-session', toGroup({ type: 'open-session', group: 1 }), WRITERS],
    ...reads,
    ...writes,
    ...transactions,
    ...groupWideWrites,
  ],
  snapshot: [['snapshot', { type: 'snapshot' }, READERS]],
  export: [['export', { type: 'export', group: 1 }, ALL_READERS]],
  watch: [
    ...[...INSIDE, ...OUTSIDE].flatMap((name) => {
      const targets = [
        { type: 'key', key: b(name) },
        { type: 'range', ...keysWith(b(name)) },
        { type: 'lock', name: b(name), token: undefined },
      ] as const;
      return targets.map((target): Row => [
        `watch ${target.type} "${name}"`,
        { type: 'watch', target, groups: [{ group: 1, from: 0 }] },
        // The empty lock name is the lease feed.
        INSIDE.includes(name) || (target.type === 'lock' && name === '') ? READERS : ALL_READERS,
      ]);
    }),
    ['watch expiries', { type: 'watch', target: { type: 'expiries' }, groups: [{ group: 1, from: 0 }] }, ALL_READERS],
  ],
  scrub: [['scrub', { type: 'scrub' }, ADMINS]],
  finalize: [['finalize', { type: 'finalize' }, ADMINS]],
  change: Object.values(changes).map((change) => [change.type, { type: 'change', change, dryRun: true }, ADMINS]),
  access: Object.values(management),
  'check-in': [
    ['join', { ...join, address: at(9) }, ['node']],
    ['replace', { ...join, address: at(9), replaces: 9 }, ['node']],
    ['join as another host', { ...join, address: { host: 'other', port: 9 } }, []],
  ],
};
const rows = Object.values(table).flat();

function credentialOf(name: string): Credential {
  return name === 'node' ? NODE_CERTIFICATE : name === 'none' ? ANONYMOUS : token(name);
}

function decisions(caller: Caller): Record<string, string> {
  const pending = rows.map(([name, body]) => [name, caller.send(body)] as const);
  return Object.fromEntries(
    pending.map(([name, wait]) => {
      const reply = wait();
      // Such a reply has the token's prefixes in place of any count.
      if (reply.type === 'usage' && reply.allowed.length > 0 && reply.rows.length === 0) return [name, 'forbidden'];
      // The client endpoint answers `busy` before the check.
      const isDenied = reply.type === 'refused' && ['forbidden', 'unauthenticated', 'busy'].includes(reply.code);
      return [name, isDenied ? reply.code : 'allowed'];
    }),
  );
}

describe('a secured node', () => {
  let cluster: MemoryCluster;
  let follower: number;

  beforeAll(() => {
    cluster = formSecured();
    manage(
      cluster,
      1,
      ...(['writer', 'reader', 'monitor'] as const).map((role) => create(role, role)),
      create('app-writer', 'writer', { prefixes: PREFIXES }),
      create('app-reader', 'reader', { prefixes: PREFIXES }),
      create('expired', 'admin', { expiresAtMs: cluster.clock.wallMs() + 900 }),
      create('revoked', 'admin'),
      revoke('revoked'),
    );
    cluster.run(1000);
    follower = (cluster.server(1).node.group(1)?.leader ?? 0) === 2 ? 3 : 2;
  });

  it.each([...VALID, ...INVALID])('allows or denies each request as specified for the credential: %s', (name) => {
    const denial = VALID.includes(name) ? 'forbidden' : 'unauthenticated';
    const expected = rows.map(([row, , allowed]) => [row, allowed.includes(name) ? 'allowed' : denial] as const);
    expect(decisions(new Caller(cluster, follower, credentialOf(name)))).toEqual(Object.fromEntries(expected));
    for (const action of ['connect', 'monitor'] as const) {
      const refused = cluster.server(follower).node.authenticate(credentialOf(name), action);
      expect(refused?.code).toBe(VALID.includes(name) ? undefined : 'unauthenticated');
    }
  });

  it('applies no part of a forbidden batch', () => {
    const caller = new Caller(cluster, follower, token('app-writer'));
    expect(caller.outcome(execute(caller.openSession(), [put('app/x', '1'), put('x', '1')]))).toBe('forbidden');
    expect(caller.ask(toGroup({ type: 'read', group: 1, query: get('app/x') }))).toMatchObject({ found: undefined });
  });

  it('finds no key in a range that ends before it starts', () => {
    const writer = new Caller(cluster, follower, token('writer'));
    writer.ask(execute(writer.openSession(), [put('a', '1'), put('m', '1'), put('z', '1')]));
    for (const reverse of [false, true]) {
      const query = { ...ANY_PAGE, key: b('z'), end: b('a'), reverse };
      const page = new Caller(cluster, follower, token('app-reader')).ask(toGroup({ type: 'read', group: 1, query }));
      expect(page).toMatchObject({ type: 'page', entries: [], count: 0, next: undefined });
    }
  });

  it('lets no client read the metadata group', () => {
    const body = toGroup({ type: 'read', group: 0, query: get('tokens') });
    expect(outcome(cluster, follower, token('admin'), body)).toBe('bad-request');
  });

  it('ignores a credential that arrives in plaintext', () => {
    for (const credential of [token('admin'), NODE_CERTIFICATE]) {
      expect(new Caller(cluster, 1, credential, { isEncrypted: false }).outcome(status)).toBe('unauthenticated');
    }
  });
});

it('a transitional node allows an anonymous client everything but token management', () => {
  const expected = Object.entries(table).flatMap(([type, each]) =>
    each.map(([name]) => [name, type === 'access' ? 'unauthenticated' : 'allowed'] as const),
  );
  expect(decisions(new Caller(formSecured(1, 'transitional'), 1, ANONYMOUS))).toEqual(Object.fromEntries(expected));
});

it.each([
  ['put', execute(1, [put('app/a', '')])],
  ['put', execute(1, [once({ type: 'put', key: allowedKey, value })])],
  ['get', toGroup({ type: 'read', group: 1, query: get('app/a') })],
] as const)('a %s whose definition lacks a scope is within no prefix: %#', (type, body) => {
  const definition = definitionOf(type);
  const { scope } = definition;
  onTestFinished(() => void Object.assign(definition, { scope }));
  expect(isWithin(body, PREFIXES)).toBe(true);
  Object.assign(definition, { scope: undefined });
  expect(isWithin(body, PREFIXES)).toBe(false);
});

it('a range is allowed only if each of its keys is, and the range of a prefix is allowed', () => {
  const bytes = fc.array(fc.constantFrom(0, 1, 254, 255), { maxLength: 3 }).map((each) => Uint8Array.from(each));
  const property = fc.property(
    bytes.filter(({ length }) => length > 0),
    bytes,
    fc.option(bytes, { nil: undefined }),
    bytes,
    (prefix, start, end, key) => {
      const isInRange = Buffer.compare(start, key) <= 0 && (end === undefined || Buffer.compare(key, end) < 0);
      const isAllowed = hasKey([prefix], key, 0, key.length);
      expect(isAllowed).toBe(Buffer.compare(key.subarray(0, prefix.length), prefix) === 0);
      expect(isInRange && hasRange([prefix], start, end) && !isAllowed).toBe(false);
      expect(hasRange([prefix], prefix, keysWith(prefix).end)).toBe(true);
    },
  );
  fc.assert(property, { seed: 41, numRuns: runsOf(1000) });
});

describe('a token with prefixes, among the hidden keys', () => {
  const { attachment, owner, named, temporary, event } = hiddenKinds;
  const prefixes = ['app/', '\xff'].map(mapKeyToBytes);
  const ID = '{0123456789abcdef}';

  it.each([
    ['its name in a space', `${named}1app/key`, true],
    ['another name in a space', `${named}1other/app/`, false],
    ['a whole space', `${named}1`, false],
    ['all spaces', named, false],
    ['its name as an event', `${event}12345678app/news`, true],
    ['its name in place of the nonce', `${event}app/app/news`, false],
    ['all events', event, false],
    ['the attachments of an id', attachment + ID, true],
    ['the owner of an id', owner + ID, true],
    ['the attachments of part of an id', attachment + ID.slice(0, -1), false],
    ['all owners', owner, false],
    ['a temporary key', `${temporary}app/`, false],
  ])('gets the expected key and range access for %s', (_, name, isAllowed) => {
    const { start, end } = keysWith(mapKeyToBytes(name));
    expect([hasKey(prefixes, start, 0, start.length), hasRange(prefixes, start, end)]).toEqual([isAllowed, isAllowed]);
    expect(hasRange(prefixes, start, undefined)).toBe(false);
  });
});
