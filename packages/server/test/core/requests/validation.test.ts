/** The checks of transactions, leases, locks and fences before they are routed. */
import type { Command, ErrorCode, GroupRequest, Layout, Query, WrappedCommand } from '@kvorum/common';
import {
  allOperationTypes,
  defaultSettings,
  drawLeaseId,
  encodeCommands,
  NO_KEY,
  operationTypes,
  withIdempotency,
} from '@kvorum/common';
import { expect, it } from 'vitest';
import { b, keyIn, layoutOf, ScriptedProtocol, text } from '@kvorum/test-support/core/values';
import type { RouterHost } from '../../../src/core/requests/router.ts';
import { RequestValidator } from '../../../src/core/requests/validation.ts';

const current = { ...layoutOf(4), clusterVersion: 8 };
const key = keyIn(current, 1);
const leaseAt = (home: number): number => drawLeaseId({ nextUint32: () => 7 }, home);
const lease = leaseAt(1);

function check(request: GroupRequest, layout: Layout = current, offered = allOperationTypes) {
  const host: Pick<RouterHost, 'layout' | 'clock' | 'settings' | 'protocols'> = {
    layout: () => layout,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    settings: defaultSettings,
    protocols: new ScriptedProtocol('sequence-paxos', offered).table,
  };
  return new RequestValidator(host as RouterHost).check(request);
}

/** Behind a valid put, so that the whole batch has to be examined. */
function execute(command: Command): GroupRequest {
  const commands = encodeCommands([
    { sequence: 0, command: { type: 'put', key, value: key } },
    { sequence: 1, command },
  ]);
  return { type: 'execute', group: 1, session: 7, floor: 0, after: 0, commands };
}

const read = (query: Query): GroupRequest => ({ type: 'read', group: 1, query });
const atomic = { type: 'atomic', key, checks: [], operations: [{ type: 'get', key: b(`{${text(key)}}/n`) }] } as const;
const lock = { type: 'lock', key, lease, ttlMs: 1000, permits: 1, value: NO_KEY, waits: true } as const;
const grant = { type: 'lease-grant', key: NO_KEY, lease: leaseAt(2), ttlMs: 1000, remainingMs: 1 } as const;
const link = { type: 'lease-link', key: NO_KEY, lease, part: { group: 4, grantedAt: 1 } } as const;
const fence = { type: 'fence', key: NO_KEY, after: 2 ** 51, force: true } as const;

const digest = new Uint8Array(16);
const once = (command: WrappedCommand): Command => withIdempotency(command, { key: digest, fingerprint: digest });

const commands: Command[] = [
  once({ type: 'delete', key }),
  once(grant),
  atomic,
  lock,
  grant,
  link,
  { ...link, lease: leaseAt(2), part: undefined },
  fence,
  { type: 'delete-range', key: keyIn(current, 2), end: undefined },
  { type: 'lease-renew', key: NO_KEY, leases: [lease, leaseAt(2)] },
  { type: 'lease-revoke', key: NO_KEY, lease: leaseAt(2) },
  { type: 'lease-list', key: NO_KEY, after: 0 },
];
const queries: Query[] = [
  { type: 'ttl', key },
  { type: 'lock-state', key, token: 0 },
];

it('refuses a chain check before cluster version 9, so that the client retries', () => {
  const request = execute({ ...atomic, checks: [{ type: 'chain', key, chain: 1, position: 0 }] });
  expect(check(request)).toMatchObject({ code: 'unavailable' });
  expect(check(request, { ...current, clusterVersion: 9 })).toBeUndefined();
});

it.each([
  ...commands.map((command) => [command.type, execute(command)] as const),
  ...queries.map((query) => [query.type, read(query)] as const),
])('%s needs a protocol with a log', (_type, request) => {
  expect(check(request)).toBeUndefined();
  expect(check(request, current, operationTypes)).toMatchObject({
    code: 'unsupported',
    message: expect.stringContaining('use a protocol with a log') as string,
  });
});

it.each([
  ['two\nlines', 'bad-request'],
  ['é'.repeat(129), 'too-large'],
])('refuses a label that is not one short line: %#', (label, code) => {
  expect(check(execute({ ...lock, label }))).toMatchObject({ code });
});

it.each<[string, Command, ErrorCode]>([
  ['an operation on another tag', { ...atomic, operations: [{ type: 'get', key: b('other') }] }, 'cross-partition'],
  ['a guard with another tag', { ...atomic, checks: [{ type: 'lock', key: b('other'), token: 1 }] }, 'cross-partition'],
  ['a transaction of another group', { ...atomic, key: keyIn(current, 2), operations: [] }, 'wrong-group'],
  ['a TTL of 0', { ...atomic, operations: [{ type: 'touch', key, expiry: { type: 'ttl', ttlMs: 0 } }] }, 'bad-request'],
  ['a lock of another group', { ...lock, key: keyIn(current, 2) }, 'wrong-group'],
  ['a claim whose lease has another home', { ...lock, lease: leaseAt(2) }, 'bad-request'],
  ['a lease whose home does not exist', { ...grant, lease: leaseAt(5) }, 'bad-request'],
  ['a link away from home', { ...link, lease: leaseAt(2) }, 'bad-request'],
  ['a link to the home itself', { ...link, part: { group: 1, grantedAt: 1 } }, 'bad-request'],
  ['a link to a group that does not exist', { ...link, part: { group: 5, grantedAt: 1 } }, 'bad-request'],
  ["a writer's fence beyond any honest revision", { ...fence, force: false }, 'forbidden'],
  ['a wrapped write of another group', once({ type: 'delete', key: keyIn(current, 2) }), 'wrong-group'],
  [
    'a wrapped restore marker',
    once({ type: 'cas-version', key: NO_KEY, expectedVersion: 0, next: NO_KEY }),
    'bad-request',
  ],
  [
    'a wrapped operation on another tag',
    once({ ...atomic, operations: [{ type: 'get', key: b('o') }] }),
    'cross-partition',
  ],
  ['a wrapped claim with another home', once({ ...lock, lease: leaseAt(2) }), 'bad-request'],
])('refuses %s', (_what, command, code) => {
  expect(check(execute(command))).toMatchObject({ type: 'refused', code });
});
