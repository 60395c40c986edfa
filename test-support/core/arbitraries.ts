/** Arbitrary values of the shared vocabulary, for properties. */
import fc from 'fast-check';
import type {
  CheckInState,
  Command,
  CommandResult,
  GroupReply,
  GroupRequest,
  Layout,
  Query,
  Served,
} from '../../packages/common/src/index.ts';
import type {
  AccessRequest,
  FailureCode,
  Reply,
  ReplyBody,
  Request,
  RequestBody,
  WrappedCommand,
} from '../../packages/common/src/index.ts';
import {
  AGE_MS_MAX,
  CREDIT_BYTES_MAX,
  EPOCH_MAX,
  errorCodes,
  PARTITIONS_MAX,
  roles,
} from '../../packages/common/src/index.ts';
import { isBasicType, withIdempotency } from '../../packages/common/src/index.ts';
import { encodeCommands } from '../../packages/common/src/key-value/command-block.ts';
import { encodeGets } from '../../packages/common/src/key-value/get-block.ts';

/** Same properties, same cases on every run. */
export const fixed = { seed: 20260101, numRuns: 300 } as const;

export const uint = fc.oneof(
  fc.nat(300),
  fc.maxSafeNat(),
  fc.constantFrom(0, 127, 128, 2 ** 31, 2 ** 32, Number.MAX_SAFE_INTEGER),
);
export const bytes = fc.uint8Array({ maxLength: 40 });
export const text = fc.string({ unit: 'binary', maxLength: 12 });
const group = fc.nat(PARTITIONS_MAX);
const host = fc.oneof(fc.domain(), fc.ipV4(), fc.ipV6());
export const address = fc.record({ host, port: fc.integer({ min: 1, max: 65535 }) });

/** Such as a cluster can have. */
export const layout: fc.Arbitrary<Layout> = fc
  .record({
    clusterId: text,
    epoch: uint.map((epoch) => epoch % EPOCH_MAX),
    routing: fc.constantFrom('key' as const, 'tag' as const),
    nodes: fc.uniqueArray(fc.record({ id: fc.integer({ min: 1, max: 300 }), address, instance: text }), {
      selector: (node) => node.id,
      minLength: 1,
      maxLength: 5,
    }),
    groups: fc.array(fc.record({ protocol: text, first: fc.nat(), count: fc.nat() }), { minLength: 2, maxLength: 6 }),
  })
  .map(({ groups, nodes, ...rest }) => ({
    ...rest,
    nodes,
    groups: groups.map(({ protocol, first, count }, id) => ({
      id,
      protocol,
      members: Array.from({ length: 1 + (count % nodes.length) }, (_, i) => nodes[(first + i) % nodes.length]?.id ?? 0),
    })),
  }));

const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
const optional = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined });
const few = <T>(arbitrary: fc.Arbitrary<T>) => fc.array(arbitrary, { maxLength: 3 });
const expected = optional(bytes);

function tagged<const Type extends string, Fields>(
  type: Type,
  fields: { [Name in keyof Fields]: fc.Arbitrary<Fields[Name]> },
) {
  return fc.record(fields).map((values) => ({ type, ...(values as Fields) }));
}

/** A generator of the fields of each member of a union. The build fails if one is missing. */
type FieldsByType<Union extends { readonly type: string }> = {
  readonly [Each in Union as Each['type']]: fc.Arbitrary<Omit<Each, 'type'>>;
};

function anyOf<Union extends { readonly type: string }>(table: FieldsByType<Union>): fc.Arbitrary<Union> {
  const entries = Object.entries(table as Record<string, fc.Arbitrary<object>>);
  return fc.oneof(...entries.map(([type, fields]) => fields.map((values) => ({ type, ...values }) as Union)));
}

const expiry = fc.oneof(
  tagged('none', {}),
  tagged('keep', {}),
  tagged('ttl', { ttlMs: uint }),
  tagged('initial-ttl', { ttlMs: uint }),
  tagged('past-deadline', { ttlMs: uint, deadlineMs: uint }),
  tagged('unix-deadline', { ttlMs: uint, unixMs: uint }),
  tagged('lease', { lease: uint }),
);
const none = fc.constant(undefined);
const yes = fc.constant(true as const);
const coverage = { marker: bytes, entries: few(bytes) };
const orphan = { key: bytes, marker: bytes, entry: bytes };
const indexCheck = fc.oneof(
  tagged('absent-or-value', { key: bytes, value: bytes }),
  tagged('index', { key: bytes, marker: bytes, since: optional(uint), settled: optional(uint) }),
  tagged('orphan', orphan),
  tagged('unlisted', orphan),
  tagged('chain', { key: bytes, chain: uint, position: uint }),
);
const indexStep = fc.oneof(
  tagged('put', {
    key: bytes,
    value: bytes,
    expiry,
    covers: few(
      fc.oneof(fc.record({ ...coverage, isPartial: optional(yes) }), fc.record({ ...coverage, isKept: yes })),
    ),
  }),
  tagged('put', { key: bytes, value: bytes, expiry, covered: yes }),
  tagged('delete', { key: bytes, covered: yes }),
  tagged('cover', { key: bytes, ...coverage }),
  tagged('mark', { key: bytes, marker: bytes }),
  tagged('unmark', { key: bytes, marker: bytes, record: bytes, sequence: uint }),
  tagged('delete-entry', { key: bytes, holder: bytes }),
  tagged('drop-orphan', orphan),
  tagged('relist-orphan', orphan),
);
const indexState = optional(
  fc.record({ since: uint, isVerified: fc.boolean(), newestMark: uint, isRestoring: optional(yes) }),
);
const indexMarks = few(fc.record({ sequence: uint, record: bytes, changedKey: bytes }));
const entryQuery = {
  key: bytes,
  marker: bytes,
  detail: fc.constantFrom('holders' as const, 'records' as const, 'listed' as const),
  marksAfter: optional(uint),
};
const check = fc.oneof(
  { arbitrary: indexCheck, weight: 3 },
  tagged('version', { key: bytes, version: uint }),
  tagged('exists', { key: bytes }),
  tagged('value', { key: bytes, value: bytes }),
  tagged('lock', { key: bytes, token: uint }),
);
const step = fc.oneof(
  { arbitrary: indexStep, weight: 6 },
  tagged('put', { key: bytes, value: bytes, expiry }),
  tagged('delete', { key: bytes }),
  tagged('add', { key: bytes, delta: int64, min: optional(int64), max: optional(int64), expiry }),
  tagged('get', { key: bytes }),
  tagged('touch', { key: bytes, expiry }),
  tagged('expire', { key: bytes, expiry }),
);
const stepResult = fc.oneof(
  tagged('written', { version: uint }),
  tagged('deleted', { version: uint, existed: fc.boolean() }),
  tagged('added', { version: uint, value: int64 }),
  tagged('value', { found: optional(fc.record({ version: uint, value: bytes })) }),
  tagged('touched', { existed: fc.boolean() }),
);
const part = fc.record({ group, grantedAt: uint });
const position = fc.record({ segment: uint, offset: uint });
const leaseStatus = { lease: uint, ttlMs: uint, remainingMs: uint, grantedAt: uint, parts: few(part), keyCount: uint };

const failureCode = fc.constantFrom<FailureCode>(
  'not-a-number',
  'out-of-range',
  'lease-expired',
  'forbidden',
  'lock-lost',
  'too-large',
  'limit-exceeded',
  'permits-mismatch',
  'idempotency-conflict',
);
const outcomes = [
  fc.oneof(
    tagged('failed', { code: failureCode }),
    tagged('failed', {
      code: fc.constant('out-of-range' as const),
      breach: fc.record({ key: bytes, value: int64, delta: int64, bound: int64 }),
    }),
  ),
  tagged('committed', { version: uint, results: few(stepResult) }),
  tagged('rejected', { failed: few(fc.record({ index: fc.nat(999), version: uint, value: expected })) }),
] as const;
const dataGroup = fc.integer({ min: 1, max: PARTITIONS_MAX });
const steps = { key: bytes, checks: few(check), operations: few(step) };
const fates = { commit: few(uint), abort: few(uint) };
const verdict = tagged('verdict', {
  outcome: fc.oneof(...outcomes),
  intents: few(fc.record({ group: dataGroup, revision: uint })),
  timeMs: optional(fc.nat()),
});
const owners = fc.record({ checks: few(fc.nat(1)), operations: few(fc.nat(1)) });

const shareKind = optional(fc.constantFrom('netted' as const, 'part' as const));
type PlainCommand = Exclude<Command, { type: 'idempotent' }>;
const commandFields: FieldsByType<PlainCommand> = {
  put: fc.record({ key: bytes, value: bytes }),
  cas: fc.record({ key: bytes, expected, next: bytes }),
  'cas-version': fc.record({ key: bytes, expectedVersion: uint, next: bytes }),
  delete: fc.record({ key: bytes }),
  add: fc.record({ key: bytes, delta: int64 }),
  atomic: fc.record(steps),
  distributed: fc.oneof(fc.record(steps), fc.record({ ...steps, yields: fc.constant(true as const) })),
  prepare: fc.record({ ...steps, home: dataGroup, base: uint, ageMs: optional(fc.nat()), kind: shareKind }),
  part: fc.record({ ...steps, number: uint }),
  'end-parts': fc.record({ key: bytes, count: uint }),
  'decide-parts': fc.record({
    key: bytes,
    base: uint,
    timeMs: fc.nat(),
    intents: few(fc.record({ group: dataGroup, revision: uint })),
  }),
  decide: fc.record({ ...steps, base: uint, others: verdict, owners, otherKeys: optional(few(bytes)) }),
  finish: fc.oneof(
    fc.record({ key: bytes, ...fates }),
    fc.record({
      key: bytes,
      ...fates,
      decisions: few(fc.record({ revision: uint, decidedAt: uint, timeMs: fc.nat() })),
    }),
  ),
  resolve: fc.record({
    key: bytes,
    group: dataGroup,
    kind: shareKind,
    intents: few(fc.record({ revision: uint, base: uint })),
  }),
  forget: fc.record({ key: bytes, group: dataGroup, revisions: few(uint) }),
  'delete-range': fc.record({ key: bytes, end: expected }),
  'lease-grant': fc.record({ key: bytes, lease: uint, ttlMs: uint, remainingMs: uint }),
  'lease-link': fc.record({ key: bytes, lease: uint, part: optional(part) }),
  'lease-renew': fc.record({ key: bytes, leases: few(uint) }),
  'lease-revoke': fc.record({ key: bytes, lease: uint }),
  'lease-break': fc.record({ key: bytes, lease: uint }),
  'lease-list': fc.record({ key: bytes, after: uint }),
  'index-register': fc.record({ key: bytes, verifies: optional(uint) }),
  'index-unregister': fc.record({ key: bytes, upTo: optional(uint) }),
  'index-clean': fc.record({ key: bytes }),
  'purge-names': fc.record({ key: bytes, segment: uint, offsets: fc.array(uint, { maxLength: 3 }) }),
  purge: fc.record({ key: bytes, end: optional(bytes) }),
  reserve: fc.oneof(
    fc.record({
      key: bytes,
      reads: fc.array(bytes, { maxLength: 3 }),
      writes: fc.array(bytes, { maxLength: 3 }),
    }),
    fc.record({
      key: bytes,
      reads: fc.constant([]),
      writes: fc.array(bytes, { maxLength: 3 }),
      prolongs: fc.constant(true as const),
    }),
  ),
  'record-backup': fc.record({
    key: bytes,
    ageMs: fc.option(uint, { nil: undefined }),
    everyMs: fc.option(uint, { nil: undefined }),
  }),
  'history-hold': fc.record({ key: bytes, end: expected, id: uint, isHeld: fc.boolean() }),
  'history-set': fc.oneof(
    fc.record({
      key: bytes,
      purges: fc.boolean(),
      isEnabled: none,
      ageMs: none,
      bytes: none,
      prefixes: optional(few(bytes)),
      isDetailed: fc.constant(true),
      excluded: optional(few(bytes)),
    }),
    fc.record({
      key: bytes,
      purges: fc.boolean(),
      isEnabled: optional(fc.boolean()),
      ageMs: optional(uint),
      bytes: optional(uint),
      prefixes: optional(few(bytes)),
    }),
  ),
  lock: fc.oneof(
    fc.record({ key: bytes, lease: uint, ttlMs: uint, permits: uint, value: bytes, waits: fc.boolean() }),
    fc.record({
      key: bytes,
      lease: uint,
      ttlMs: uint,
      permits: uint,
      value: bytes,
      waits: fc.boolean(),
      label: fc.string(),
    }),
  ),
  fence: fc.record({ key: bytes, after: uint, force: fc.boolean() }),
};
/** Transactions are more frequent, because their steps have many kinds. */
const plainCommand = fc.oneof({ arbitrary: anyOf<PlainCommand>(commandFields), weight: 8 }, tagged('atomic', steps));

const digest = fc.uint8Array({ minLength: 16, maxLength: 16 });
const isWrappable = (each: Command): each is WrappedCommand =>
  isBasicType(each.type) || ['atomic', 'distributed', 'decide', 'lease-grant', 'lock'].includes(each.type);
const idempotentCommand = fc
  .tuple(plainCommand.filter(isWrappable), fc.record({ key: digest, fingerprint: digest }))
  .map(([wrapped, idempotency]) => withIdempotency(wrapped, idempotency));

export const command: fc.Arbitrary<Command> = fc.oneof({ arbitrary: plainCommand, weight: 8 }, idempotentCommand);

const policy = { isEnabled: fc.boolean(), ageMs: uint, bytes: uint, prefixes: few(bytes), retainedBytes: uint };

const resultFields: FieldsByType<CommandResult> = {
  written: fc.record({ version: uint }),
  mismatch: fc.record({ version: uint, value: expected }),
  deleted: fc.record({ version: uint, existed: fc.boolean() }),
  added: fc.record({ version: uint, value: int64 }),
  failed: outcomes[0],
  committed: outcomes[1],
  rejected: outcomes[2],
  verdict: verdict,
  settled: fc.record(fates),
  reserved: fc.record({ state: fc.constantFrom('granted' as const, 'waiting' as const, 'ended' as const) }),
  'history-policy': fc.oneof(fc.record(policy), fc.record({ ...policy, excluded: few(bytes), heldForMs: uint })),
  'range-deleted': fc.record({ count: uint, next: expected }),
  lease: fc.record(leaseStatus),
  renewed: fc.record({ leases: few(optional(fc.record({ grantedAt: uint, parts: few(part) }))) }),
  revoked: fc.record({ existed: fc.boolean(), parts: few(part) }),
  leases: fc.record({ leases: few(fc.record(leaseStatus)), next: optional(uint) }),
  acquired: fc.record({ token: uint, lease: uint }),
  claim: fc.record({ token: uint, isHeld: fc.boolean() }),
  'index-registered': fc.record({ state: indexState }),
  fenced: fc.record({ version: uint }),
};
export const commandResult = anyOf<CommandResult>(resultFields);

const queryFields: FieldsByType<Query> = {
  get: fc.record({ key: bytes }),
  ttl: fc.record({ key: bytes }),
  removals: fc.record({ key: bytes }),
  usage: fc.record({
    key: bytes,
    end: expected,
    offset: uint,
    separators: fc.array(fc.uint8Array({ maxLength: 4 }), { maxLength: 3 }),
  }),
  'quota-use': fc.record({
    key: bytes,
    epoch: uint,
    isExact: fc.boolean(),
    intent: fc.option(uint, { nil: undefined }),
  }),
  record: fc.record({ key: bytes }),
  'index-marks': fc.record({ key: bytes, after: uint }),
  'index-entry': fc.record(entryQuery),
  'index-entries': fc.record({ ...entryQuery, end: bytes, reverse: fc.boolean(), keysMax: uint }),
  'index-list': fc.record({ key: bytes }),
  history: fc.record({
    key: bytes,
    end: expected,
    before: optional(position),
    sinceWallMs: uint,
    version: optional(uint),
    changesMax: uint,
    isDetailed: optional(fc.constant(true)),
    heir: optional(fc.integer({ min: 1, max: 1024 })),
  }),
  'lock-state': fc.record({ key: bytes, token: uint }),
  'lock-list': fc.record({ key: bytes, end: expected, locksMax: uint }),
  scan: fc.record({
    key: bytes,
    end: expected,
    reverse: fc.boolean(),
    detail: fc.constantFrom('values' as const, 'keys' as const, 'count' as const, 'ttl-count' as const),
    keysMax: uint,
  }),
};
const query = fc.oneof(
  { arbitrary: anyOf<Query>(queryFields), weight: 15 },
  fc.array(bytes, { minLength: 1, maxLength: 5 }).map((keys) => encodeGets(keys)),
);

/** The types that `command`, `commandResult` and the queries of `groupRequest` have. */
export const generatedTypes = {
  operations: ['idempotent', ...Object.keys(commandFields), ...Object.keys(queryFields)],
  results: Object.keys(resultFields),
};

export const groupRequest: fc.Arbitrary<GroupRequest> = fc.oneof(
  fc.record({ type: fc.constant('open-session' as const), group }),
  fc.record({
    type: fc.constant('execute' as const),
    group,
    session: uint,
    floor: uint,
    after: uint,
    commands: fc
      .array(fc.record({ sequence: uint, command }), { minLength: 1, maxLength: 3 })
      .map((commands) => encodeCommands(commands)),
  }),
  fc.record({
    type: fc.constant('read' as const),
    group,
    query,
  }),
  fc.record({
    type: fc.constant('local-read' as const),
    group,
    query,
    floor: fc.option(fc.nat(), { nil: undefined }),
    ageMsMax: fc.option(fc.nat(AGE_MS_MAX), { nil: undefined }),
    after: fc.option(fc.record({ revision: fc.nat(), inOneOrder: fc.boolean() }), { nil: undefined }),
  }),
  fc.record({ type: fc.constant('revision' as const), group, atLeast: uint }),
);

const served: fc.Arbitrary<Served> = fc.record(
  { node: uint, ballot: uint, revision: uint, ageMs: fc.nat() },
  { requiredKeys: ['node', 'ballot', 'revision'] },
);

export const groupReply: fc.Arbitrary<GroupReply> = fc.oneof(
  fc.record({ type: fc.constant('revision' as const), served }),
  fc.record({ type: fc.constant('session' as const), session: uint, served }),
  tagged('ttl', {
    found: optional(fc.record({ version: uint, expiresInMs: optional(uint), lease: optional(uint) })),
    served,
  }),
  tagged('index-marks', { state: indexState, marks: indexMarks, next: optional(uint), served }),
  tagged('index-entries', {
    state: indexState,
    entries: few(
      fc.record({
        key: bytes,
        version: uint,
        holder: bytes,
        record: optional(fc.record({ version: uint, value: bytes })),
        isListed: fc.boolean(),
      }),
    ),
    next: expected,
    marks: optional(indexMarks),
    served,
  }),
  tagged('index-list', {
    indexes: few(fc.record({ marker: bytes, marks: uint, orphans: uint })),
    next: expected,
    served,
  }),
  tagged('removals', { versionMax: uint, served }),
  tagged('usage', {
    rows: fc.array(fc.record({ name: bytes, keys: uint, bytes: uint, heads: fc.array(bytes, { maxLength: 2 }) }), {
      maxLength: 3,
    }),
    next: expected,
    allowed: fc.array(bytes, { maxLength: 2 }),
    served,
  }),
  tagged('quota-use', {
    uses: fc.array(
      fc.record({
        prefix: fc.string(),
        isCounted: fc.boolean(),
        stored: fc.record({ keys: uint, bytes: uint }),
        pending: fc.record({ keys: uint, bytes: uint }),
      }),
      { maxLength: 3 },
    ),
    served,
  }),
  tagged('record', { found: fc.record({ version: uint, value: bytes }), expiresInMs: uint, unixMs: uint, served }),
  tagged('record', {
    found: optional(fc.record({ version: uint, value: bytes })),
    expiresInMs: optional(uint),
    served,
  }),
  tagged('history', {
    changes: few(
      fc.record({
        position,
        type: fc.constantFrom('put', 'delete', 'expired'),
        key: bytes,
        revision: uint,
        wallMs: uint,
        author: fc.string(),
        value: expected,
        previous: optional(fc.record({ version: uint, value: bytes })),
      }),
    ),
    next: optional(position),
    inherited: optional(fc.record({ parent: fc.nat(1024), firstSegment: uint, revision: uint, timeMs: uint })),
    served,
  }),
  tagged('lock-state', {
    permits: uint,
    holders: few(fc.record({ token: uint, value: bytes })),
    waiting: uint,
    claim: fc.constantFrom('held', 'waiting', 'gone'),
    served,
  }),
  tagged('lock-list', {
    locks: few(
      fc.record({
        name: bytes,
        permits: uint,
        holders: few(fc.record({ token: uint, lease: uint, label: fc.string(), ageMs: optional(uint), value: bytes })),
        waiting: uint,
      }),
    ),
    next: expected,
    served,
  }),
  tagged('page', {
    entries: few(
      fc.record({ key: bytes, version: uint, value: bytes, expiresInMs: optional(uint), lease: optional(uint) }),
    ),
    count: uint,
    next: expected,
    served,
  }),
  fc.record({
    type: fc.constant('results' as const),
    results: fc.array(
      fc.oneof(
        commandResult,
        fc.record({ type: fc.constant('refused' as const), code: fc.constantFrom(...errorCodes), message: text }),
      ),
      { maxLength: 3 },
    ),
    served,
  }),
  fc.record({
    type: fc.constant('values' as const),
    found: fc.array(fc.option(fc.record({ version: uint, value: bytes }), { nil: undefined })),
    served,
  }),
  fc.record({
    type: fc.constant('value' as const),
    found: fc.option(fc.record({ version: uint, value: bytes }), { nil: undefined }),
    served,
  }),
  fc.record({
    type: fc.constant('page' as const),
    entries: fc.array(fc.record({ key: bytes, version: uint, value: expected }), { maxLength: 5 }),
    count: uint,
    next: expected,
    served,
  }),
  fc.record({
    type: fc.constant('refused' as const),
    code: fc.constantFrom(...errorCodes),
    message: text,
    leader: uint,
    epoch: uint,
  }),
);

export const checkInState: fc.Arbitrary<CheckInState> = fc.oneof(
  fc.record({ type: fc.constant('forming' as const), present: uint, wanted: uint, protocol: text }),
  fc.record({ type: fc.constant('member' as const), layout }),
  fc.record({ type: fc.constant('spare' as const), layout }),
  fc.record({ type: fc.constant('elsewhere' as const), address }),
  fc.record({ type: fc.constant('rejected' as const), reason: text }),
  fc.record({ type: fc.constant('not-yet' as const), reason: text }),
);

const grant = {
  name: text,
  role: fc.constantFrom(...roles),
  prefixes: fc.array(bytes, { maxLength: 3 }),
  expiresAtMs: fc.option(uint, { nil: undefined }),
};

const tokenSet = fc.record({
  tokens: fc.array(
    fc.record({ ...grant, name: fc.constant('app'), hash: fc.constant('ab'.repeat(32)), createdAtMs: uint }),
    { maxLength: 3 },
  ),
  revoked: fc.array(uint, { maxLength: 3 }),
  seeded: fc.array(uint, { maxLength: 3 }),
});

const accessRequest: fc.Arbitrary<AccessRequest> = fc.oneof(
  fc.record({ type: fc.constant('create' as const), hash: text, ...grant }),
  fc.record({ type: fc.constantFrom('list' as const, 'enforce' as const, 'backup' as const) }),
  fc.record({ type: fc.constant('restore' as const), dryRun: fc.boolean(), set: tokenSet }),
  fc.record({ type: fc.constant('replace' as const), dryRun: fc.boolean(), set: tokenSet, withdrawn: fc.array(uint) }),
  fc.record({ type: fc.constant('revoke' as const), name: text }),
  fc.record({ type: fc.constant('fetch' as const), clusterId: text, version: uint }),
);

const requestBody: fc.Arbitrary<RequestBody> = fc.oneof(
  fc.constant({ type: 'layout' as const }),
  fc.constant({ type: 'status' as const }),
  fc.constant({ type: 'snapshot' as const }),
  fc.record({
    type: fc.constant('snapshot' as const),
    resumable: fc.record({
      mayPauseLong: fc.boolean(),
      resumes: fc.option(fc.record({ coordinator: uint, id: uint }), { nil: undefined }),
    }),
  }),
  fc.record({
    type: fc.constant('clients' as const),
    disconnect: fc.boolean(),
    filter: fc.record({ token: text, address: text, name: text }, { requiredKeys: [] }),
  }),
  fc.record({
    type: fc.constant('group' as const),
    forward: fc.boolean(),
    request: fc.record({
      type: fc.constant('read' as const),
      group: fc.nat(3),
      snapshot: uint,
      query: fc.record({ type: fc.constant('get' as const), key: bytes }),
    }),
  }),
  fc.record({ type: fc.constant('access' as const), request: accessRequest }),
  fc.record({ type: fc.constant('credit' as const), of: uint, bytes: fc.nat(CREDIT_BYTES_MAX) }),
  fc.record({ type: fc.constant('cancel' as const), of: uint }),
  fc.record({ type: fc.constant('group' as const), forward: fc.boolean(), request: groupRequest }),
  fc.record({
    type: fc.constant('check-in' as const),
    instance: text,
    // Empty stands for none in a frame.
    clusterId: fc.option(fc.string({ minLength: 1, maxLength: 12 }), { nil: undefined }),
    address,
    protocol: fc.option(fc.string({ minLength: 1, maxLength: 12 }), { nil: undefined }),
    replaces: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  }),
);

const replyBody: fc.Arbitrary<ReplyBody> = fc.oneof(
  { arbitrary: groupReply, weight: 4 },
  {
    arbitrary: fc.record({
      type: fc.constant('access' as const),
      version: uint,
      isEnforced: fc.boolean(),
      tokens: fc.array(fc.record({ ...grant, createdAtMs: uint }), { maxLength: 3 }),
    }),
    weight: 1,
  },
  { arbitrary: fc.record({ type: fc.constant('token-table' as const), ageMs: uint, table: bytes }), weight: 1 },
  { arbitrary: fc.record({ type: fc.constant('token-set' as const), set: tokenSet }), weight: 1 },
  {
    arbitrary: fc.record({
      type: fc.constant('token-merge' as const),
      version: uint,
      revoked: fc.array(text, { maxLength: 3 }),
      skipped: fc.array(fc.record({ name: text, reason: fc.constantFrom('revoked', 'name-taken', 'maybe-revoked') }), {
        maxLength: 3,
      }),
      senderName: fc.constantFrom(undefined, 'revoked-1'),
    }),
    weight: 1,
  },
  {
    arbitrary: fc.record({ type: fc.constant('layout' as const), layout: fc.option(layout, { nil: undefined }) }),
    weight: 1,
  },
  { arbitrary: fc.record({ type: fc.constant('status' as const), json: text }), weight: 1 },
  { arbitrary: fc.record({ type: fc.constant('snapshot' as const), id: uint }), weight: 1 },
  { arbitrary: fc.record({ type: fc.constant('clients' as const), json: text }), weight: 1 },
  {
    arbitrary: fc.record({
      type: fc.constant('checked-in' as const),
      clusterId: text,
      node: uint,
      state: checkInState,
    }),
    weight: 2,
  },
);

export const requests: fc.Arbitrary<Request[]> = fc.array(fc.record({ id: uint, body: requestBody }), { maxLength: 6 });
export const replies: fc.Arbitrary<Reply[]> = fc.array(fc.record({ id: uint, body: replyBody }), { maxLength: 6 });
