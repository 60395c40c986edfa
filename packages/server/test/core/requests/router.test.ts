import type {
  Command,
  ExecuteRequest,
  GroupId,
  GroupReply,
  GroupRequest,
  Layout,
  LocalRead,
  NodeId,
} from '@kvorum/common';
import {
  allOperationTypes,
  defaultLimits,
  defaultSettings,
  encodeCommands,
  encodeGets,
  encodeRestoreMarker,
  groupOfKey,
  mapKeyToBytes,
  METADATA_GROUP,
  METADATA_PROTOCOL,
  operationTypes,
} from '@kvorum/common';
import { hiddenKinds, NAMED_PREFIX_BYTES } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import type { ScriptedReplica } from '@kvorum/test-support/core/values';
import { b, keyIn, layoutOf, ScriptedProtocol, scriptedReplica, text } from '@kvorum/test-support/core/values';
import {
  isTableRequest,
  revisionRead,
  tableChange,
  tableRead,
} from '../../../src/core/node/access/replicated-table.ts';
import { NO_TABLE } from '../../../src/core/node/access/token-table.ts';
import type { GroupReplica } from '../../../src/core/replication/group-replica.ts';
import type { AppliedState } from '../../../src/core/replication/replication-protocol.ts';
import type { PeerMessage } from '../../../src/core/index.ts';
import { nodeRequest } from '../../../src/core/messages/sole-command.ts';
import { Router } from '../../../src/core/requests/router.ts';
import { distributed, once, resolve } from '../features/transactions/commands.ts';

const whole = layoutOf(4);
const key = keyIn(whole, 1);
const read = (group: GroupId = 1, name = key): GroupRequest => ({
  type: 'read',
  group,
  query: { type: 'get', key: name },
});
const gets = (...keys: Uint8Array[]): GroupRequest => ({ type: 'read', group: 1, query: encodeGets(keys) });
const commands = (...all: readonly Command[]): ExecuteRequest => ({
  type: 'execute',
  group: 1,
  session: 7,
  floor: 0,
  after: 0,
  commands: encodeCommands(all.map((command, place) => ({ sequence: 1 + place, command }))),
});
const put = (value: Uint8Array, part: Partial<ExecuteRequest> = {}): ExecuteRequest => ({
  ...commands({ type: 'put', key, value }),
  ...part,
});
const marker = encodeRestoreMarker({ digest: 'd', clusterId: 'c', madeMs: 1, keys: 2, restored: 0, resumable: true });
const marking = (next: Uint8Array): ExecuteRequest =>
  commands({ type: 'cas-version', key: b(''), expectedVersion: 0, next });

const allButAdd = new Set([...operationTypes].filter((type) => type !== 'add'));

class Rig {
  layout: Layout = whole;
  readonly dead = new Set<NodeId>();
  /** Of every other node, since the rig was made. */
  restarts = 0;
  readonly sent: { to: NodeId; message: PeerMessage }[] = [];
  readonly replicas = new Map<GroupId, { replica: GroupReplica; script: ScriptedReplica }>();
  readonly replies: GroupReply[] = [];
  readonly admittedTypes: (string | undefined)[] = [];
  trailsLeader = false;
  nowMs = 1000;
  /** For how long the machine has slept. */
  sleptMs = 0;
  readonly router = new Router({
    clock: { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs + this.sleptMs },
    self: 1,
    incarnation: 3,
    settings: defaultSettings,
    protocols: new Map([
      ...new ScriptedProtocol(METADATA_PROTOCOL).table,
      ...new ScriptedProtocol('register', allButAdd, ['linearizable'], 'register').table,
      ...new ScriptedProtocol('complete', allOperationTypes).table,
      ...new ScriptedProtocol('ordering', operationTypes, ['sequential']).table,
    ]),
    incarnationOf: (node) => 10 + node + this.restarts,
    layout: () => this.layout,
    replica: (group) => this.replicas.get(group)?.replica,
    isLayoutChange: (request) =>
      request.group === METADATA_GROUP && request.type === 'execute' && !isTableRequest(request),
    mayUseTokenTable: (node, request) => node === 2 && isTableRequest(request),
    isAlive: (node) => !this.dead.has(node),
    send: (to, message) => this.sent.push({ to, message }),
    admit: (replica, request, waiter, type) => {
      this.admittedTypes.push(type);
      replica.submit(request, waiter);
    },
    isDelayed: () => false,
    trailsLeader: () => this.trailsLeader,
    readBudgetOf: () => undefined,
    onForward: () => undefined,
    onRedirect: () => undefined,
  });

  /** This node's replica of group 1 follows that leader; 0 for none, 1 for this node. */
  follow(leader: NodeId): this {
    const entry = scriptedReplica(1);
    entry.script.leader = leader;
    entry.script.serves = leader === 1;
    this.replicas.set(1, entry);
    return this;
  }

  submit(request: GroupRequest, forward = false): GroupReply | undefined {
    this.router.submit(request, forward, { reply: (reply) => this.replies.push(reply) });
    return this.replies.at(-1);
  }

  forwarded(place = -1): Extract<PeerMessage, { type: 'forward' }> {
    const message = this.sent.at(place)?.message;
    if (message?.type !== 'forward') throw new Error('nothing was passed on');
    return message;
  }
}

describe('request checks', () => {
  it.each([
    [
      'a key over the limit',
      read(1, new Uint8Array(defaultLimits.keyBytesMax + 1)),
      'too-large',
      /key has 1025 bytes.*1024/,
    ],
    [
      'a value over the limit',
      put(new Uint8Array(defaultLimits.valueBytesMax + 1)),
      'too-large',
      /value has 1048577 bytes/,
    ],
    [
      'an expected value over the limit',
      commands({ type: 'cas', key, expected: new Uint8Array(defaultLimits.valueBytesMax + 1), next: b('') }),
      'too-large',
      /value has/,
    ],
    [
      'a next value over the limit',
      commands({ type: 'cas-version', key, expectedVersion: 0, next: new Uint8Array(defaultLimits.valueBytesMax + 1) }),
      'too-large',
      /value has/,
    ],
    [
      'several commands of which one is wrong',
      commands({ type: 'delete', key }, { type: 'delete', key: keyIn(whole, 2) }),
      'wrong-group',
      /not in group 1/,
    ],
    [
      'several commands that weigh more than they may together',
      commands(...[1, 2].map(() => ({ type: 'put', key, value: new Uint8Array(33_000) }) as const)),
      'too-large',
      /2 commands have 66\d+ bytes/,
    ],
    ['gets of which one is of another group', gets(key, keyIn(whole, 2)), 'wrong-group', /not in group 1/],
    ['gets of which one has no key', gets(key, b('')), 'bad-request', /key is empty/],
    ['gets of which one is too long', gets(key, b(`{${text(key)}}`.padEnd(1025))), 'too-large', /1025 bytes/],
    [
      'gets that are too long together',
      gets(...Array.from({ length: 70 }, () => b(`{${text(key)}}`.padEnd(1000)))),
      'too-large',
      /70 gets have 70140 bytes/,
    ],
    ['an empty key', read(1, b('')), 'bad-request', /key is empty/],
    ['a restore marker that does not decode', marking(b('junk')), 'bad-request', /key is empty/],
    ['group 0', read(0), 'bad-request', /group 0/],
    ['a session of group 0', { type: 'open-session', group: 0 } as const, 'bad-request', /group 0/],
    ['session 0', put(b('v'), { session: 0 }), 'bad-request', /session 0 is reserved/],
    ['a group that does not hold the key', read(2), 'wrong-group', /not in group 2/],
    ['a group that there is not', read(5), 'wrong-group', /no group 5/],
  ] as const)('refuse %s', (_name, request, code, message) => {
    const rig = new Rig().follow(1);
    const reply = rig.submit(request, true);
    expect(reply).toMatchObject({ type: 'refused', code });
    expect(reply?.type === 'refused' && reply.message).toMatch(message);
    expect(rig.sent).toEqual([]);
    expect(rig.replies).toHaveLength(1);
  });

  it('let a restore marker pass', () => {
    const rig = new Rig().follow(2);
    rig.submit(marking(marker), true);
    expect(rig.forwarded().request).toEqual(marking(marker));
  });

  it("include the layout's epoch in a wrong-group refusal", () => {
    const rig = new Rig();
    rig.layout = { ...whole, epoch: 9 };
    expect(rig.submit(read(2))).toMatchObject({ code: 'wrong-group', epoch: 9 });
  });

  it('refuse an operation that the protocol of the group does not have, and take the others', () => {
    const rig = new Rig().follow(1);
    const groups = whole.groups.map((group) => (group.id === 1 ? { ...group, protocol: 'register' } : group));
    rig.layout = { ...whole, groups };
    expect(rig.submit(commands({ type: 'add', key, delta: 1n }))).toMatchObject({
      code: 'unsupported',
      message: 'group 1 runs register, which does not support add',
    });
    expect(rig.submit(commands({ type: 'delete', key }, { type: 'delete', key }))).toMatchObject({
      code: 'unsupported',
      message: 'group 1 runs register, which accepts only one command per request',
    });
    rig.submit(put(b('v')));
    rig.submit(read());
    expect(rig.replies).toHaveLength(2);
  });

  it('refuse a request for a group whose protocol this node does not know', () => {
    const rig = new Rig();
    const groups = whole.groups.map((group) => (group.id === 1 ? { ...group, protocol: 'later' } : group));
    rig.layout = { ...whole, groups };
    expect(rig.submit(read(), true)).toMatchObject({
      code: 'unsupported',
      message: 'group 1 runs later, which this node does not know',
    });
    expect(rig.sent).toEqual([]);
  });

  it('accept keys and values at their size limits', () => {
    const rig = new Rig().follow(1);
    const at = Array.from({ length: 100 }, (_, i) => new Uint8Array(defaultLimits.keyBytesMax).fill(i));
    for (const name of at) rig.submit(read(1, name));
    rig.submit(put(new Uint8Array(defaultLimits.valueBytesMax)));
    expect(rig.replies.every((reply) => reply.type === 'refused' && reply.code === 'wrong-group')).toBe(true);
    expect(rig.replies.length).toBeLessThan(100);
  });
});

describe('a named key', () => {
  const tag = Array.from('abcdefghijklmnop', (letter) => `${hiddenKinds.named}1{${letter}}`).find(
    (start) => groupOfKey(whole, mapKeyToBytes(start)) === 1,
  ) as string;
  const named = (nameBytes: number) => mapKeyToBytes(tag.padEnd(NAMED_PREFIX_BYTES + nameBytes));

  it.each([
    [1013, undefined],
    [1024, undefined],
    [1025, 'too-large'],
  ])('with a name of %i bytes gets the refusal %s', (nameBytes, code) => {
    const long = named(nameBytes);
    for (const request of [read(1, long), gets(key, long), commands({ type: 'put', key: long, value: key })]) {
      const rig = new Rig().follow(1);
      rig.submit(request);
      expect(rig.replies).toMatchObject(code === undefined ? [] : [{ code }]);
    }
  });

  it('of the full length does not hide a later invalid key of its batch', () => {
    const rig = new Rig().follow(1);
    expect(rig.submit(gets(named(1024), new Uint8Array(1025)))).toMatchObject({ code: 'too-large' });
  });
});

describe('without forwarding', () => {
  it('a leader passes the request to its replica', () => {
    const rig = new Rig().follow(1);
    rig.submit(read());
    rig.replicas.get(1)?.replica.turn(0);
    expect(rig.replicas.get(1)?.script.steps).toEqual([[{ type: 'request', ticket: 1, request: read() }]]);
    expect(rig.replies).toEqual([]);
  });

  it('passes the type of a two-phase command to admission, for client, internal and forwarded requests', () => {
    const rig = new Rig().follow(1);
    const groups = whole.groups.map((group) => ({ ...group, protocol: 'complete' }));
    rig.layout = { ...whole, groups };
    const transaction = distributed([{ type: 'delete', key }]);
    const inquiry = nodeRequest(1, resolve({ group: 2, revision: 5 }));
    for (const request of [put(b('v')), commands(transaction), commands(once(transaction))]) rig.submit(request);
    rig.router.submitInternal(inquiry, { reply: () => undefined });
    rig.router.onForward(2, { type: 'forward', id: 1, incarnation: 3, hops: 1, request: inquiry });
    expect(rig.replies).toEqual([]);
    expect(rig.admittedTypes).toEqual([undefined, 'distributed', 'distributed', 'resolve', 'resolve']);
  });

  it.each([
    [2, 2],
    [3, 3],
    [0, 0],
  ])('a node whose leader is %i refuses with not-leader and that hint', (leader, hint) => {
    expect(new Rig().follow(leader).submit(read())).toMatchObject({ code: 'not-leader', leader: hint });
  });

  it('a node that is about to lead passes the request to its replica', () => {
    const rig = new Rig().follow(1);
    Object.assign(rig.replicas.get(1)?.script ?? {}, { serves: false });
    expect(rig.submit(read())).toBeUndefined();
    rig.replicas.get(1)?.replica.turn(0);
    expect(rig.replicas.get(1)?.script.steps).toHaveLength(1);
  });

  it('a node outside the group refuses with not-leader and a live member as the hint', () => {
    const rig = new Rig();
    rig.layout = layoutOf(4, [4, 5, 6]);
    rig.dead.add(4);
    expect(rig.submit(read())).toMatchObject({ code: 'not-leader', leader: 5 });
  });
});

describe('forwarding', () => {
  it("sends the request to the leader, and relays only that node's reply, once", () => {
    const rig = new Rig().follow(2);
    rig.submit(read(), true);
    const { id } = rig.forwarded();
    // No earlier start of this node has used it: an answer to what that one passed on says nothing to this one.
    expect(id).toBeGreaterThan(3 * 2 ** 28);
    expect(rig.sent).toEqual([{ to: 2, message: { type: 'forward', id, incarnation: 12, hops: 1, request: read() } }]);
    const reply: GroupReply = { type: 'value', found: undefined, served: { node: 2, ballot: 5, revision: 3 } };
    rig.router.onForwarded(3, { type: 'forwarded', id, reply });
    expect(rig.replies).toEqual([]);
    rig.router.onForwarded(2, { type: 'forwarded', id, reply });
    rig.router.onForwarded(2, { type: 'forwarded', id, reply });
    expect(rig.replies).toEqual([reply]);
  });

  it('goes by way of another member when the leader does not answer', () => {
    const rig = new Rig().follow(2);
    rig.dead.add(2);
    rig.submit(read(), true);
    expect(rig.sent[0]?.to).toBe(3);
    rig.dead.add(3);
    expect(rig.submit(read(), true)).toMatchObject({ code: 'not-leader', leader: 2 });
  });

  it.each<[what: string, request: GroupRequest, reply: object]>([
    ['a read of the metadata group', { ...read(), group: METADATA_GROUP }, { code: 'bad-request' }],
    ['a group that does not exist', { ...read(), group: 9 }, { code: 'wrong-group' }],
  ])('is refused by the receiver for %s', (_what, request, reply) => {
    const rig = new Rig().follow(1);
    rig.router.onForward(3, { type: 'forward', id: 8, incarnation: 3, hops: 1, request });
    expect(rig.sent).toMatchObject([{ to: 3, message: { type: 'forwarded', id: 8, reply } }]);
    expect(rig.replicas.get(1)?.script.steps ?? []).toEqual([]);
  });

  it.each([revisionRead, tableRead, tableChange(NO_TABLE, 0)])(
    'of the token table needs a trusted peer: $type',
    (request) => {
      const refusals = [2, 3].map((from) => {
        const rig = new Rig();
        rig.layout = layoutOf(2);
        rig.router.onForward(from, { type: 'forward', id: 8, incarnation: 3, hops: 1, request });
        return rig.sent.filter(({ message }) => message.type === 'forwarded');
      });
      expect(refusals).toMatchObject([[], [{ message: { reply: { code: 'bad-request' } } }]]);
    },
  );

  it('ends at the limit of hops', () => {
    for (const [hops, passedOn] of [
      [defaultLimits.forwardHopsMax - 1, true],
      [defaultLimits.forwardHopsMax, false],
    ] as const) {
      const rig = new Rig().follow(2);
      rig.router.onForward(3, { type: 'forward', id: 8, incarnation: 3, hops, request: read() });
      expect(rig.sent).toHaveLength(1);
      if (passedOn) expect(rig.forwarded()).toMatchObject({ hops: defaultLimits.forwardHopsMax });
      else {
        expect(rig.sent[0]).toMatchObject({
          to: 3,
          message: { type: 'forwarded', id: 8, reply: { code: 'not-leader', leader: 2 } },
        });
      }
    }
  });

  it('to an earlier incarnation fails reads with unavailable and writes with outcome-unknown', () => {
    const rig = new Rig().follow(2);
    const message = { type: 'forward', id: 9, incarnation: 2, hops: 0 } as const;
    rig.router.onForward(3, { ...message, request: read() });
    rig.router.onForward(3, { ...message, request: put(new Uint8Array(1)) });
    const codes = rig.sent.map(({ message: answer }) => answer.type === 'forwarded' && answer.reply);
    expect(codes).toMatchObject([{ code: 'unavailable' }, { code: 'outcome-unknown' }]);
  });

  it('ignores a duplicate write from the same peer', () => {
    const rig = new Rig().follow(2);
    const message = {
      type: 'forward',
      id: 8,
      incarnation: 3,
      hops: defaultLimits.forwardHopsMax,
      request: put(b('v')),
    } as const;
    rig.router.onForward(3, message);
    rig.router.onForward(3, message);
    expect(rig.sent).toHaveLength(1);
    rig.router.onForward(2, message);
    expect(rig.sent).toHaveLength(2);
  });

  it('answers a duplicate read again', () => {
    const rig = new Rig().follow(2);
    const message = { type: 'forward', id: 8, incarnation: 3, hops: defaultLimits.forwardHopsMax } as const;
    for (let copy = 0; copy < 2; copy += 1) rig.router.onForward(3, { ...message, request: read() });
    expect(rig.sent).toHaveLength(2);
  });

  it('recognises a duplicate write for at least a hundred rounds', () => {
    for (const before of [0, 50, 99, 150]) {
      const rig = new Rig().follow(2);
      const message = {
        type: 'forward',
        id: 8,
        incarnation: 3,
        hops: defaultLimits.forwardHopsMax,
        request: put(b('v')),
      } as const;
      for (let round = 0; round < before; round += 1) rig.router.onHeartbeatRound();
      rig.router.onForward(3, message);
      for (let round = 0; round < 100; round += 1) rig.router.onHeartbeatRound();
      rig.router.onForward(3, message);
      expect(rig.sent).toHaveLength(1);
    }
  });
});

describe('a request whose answer was lost', () => {
  it.each([
    ['a write has an unknown outcome', put(b('v')), 'outcome-unknown'],
    ['an opened session has an unknown outcome', { type: 'open-session', group: 1 } as const, 'outcome-unknown'],
    ['a read is unavailable', read(), 'unavailable'],
  ])('%s', (_name, request, code) => {
    const rig = new Rig().follow(2);
    rig.submit(request, true);
    for (let round = 0; round < 9; round += 1) rig.router.onHeartbeatRound();
    expect(rig.replies).toEqual([]);
    rig.router.onHeartbeatRound();
    expect(rig.replies).toMatchObject([{ type: 'refused', code }]);
    const { id } = rig.forwarded();
    const late: GroupReply = { type: 'value', found: undefined, served: { node: 2, ballot: 5, revision: 3 } };
    rig.router.onForwarded(2, { type: 'forwarded', id, reply: late });
    for (let round = 0; round < 60; round += 1) rig.router.onHeartbeatRound();
    expect(rig.replies).toHaveLength(1);
  });

  it('fails with outcome-unknown in the next round if the target node is suspected', () => {
    const rig = new Rig().follow(2);
    rig.submit(put(b('v')), true);
    rig.dead.add(2);
    rig.router.onHeartbeatRound();
    expect(rig.replies).toMatchObject([{ code: 'outcome-unknown' }]);
  });

  it('fails with outcome-unknown in the next round if the target node has restarted', () => {
    const rig = new Rig().follow(2);
    rig.submit(put(b('v')), true);
    rig.router.onHeartbeatRound();
    expect(rig.replies).toEqual([]);
    rig.restarts = 1;
    rig.router.onHeartbeatRound();
    expect(rig.replies).toMatchObject([{ code: 'outcome-unknown' }]);
  });
});

describe('a read from any member', () => {
  const local = (part: Partial<LocalRead> = {}): GroupRequest => ({
    type: 'local-read',
    group: 1,
    query: { type: 'get', key },
    floor: undefined,
    ageMsMax: undefined,
    after: undefined,
    ...part,
  });

  /** A follower that has applied something: what its replica is asked for. */
  function follower(): { readonly rig: Rig; readonly asked: () => (GroupRequest | undefined)[] } {
    const rig = new Rig().follow(2);
    const entry = rig.replicas.get(1);
    if (entry === undefined) throw new Error('there is no replica');
    entry.script.applied = { revision: 5 } as AppliedState;
    const asked = (): (GroupRequest | undefined)[] => {
      entry.replica.turn(0);
      return (entry.script.steps.at(-1) ?? []).map((input) => (input.type === 'request' ? input.request : undefined));
    };
    return { rig, asked };
  }

  const revisionIs = (rig: Rig, revision: number): void => {
    const { id, request } = rig.forwarded();
    expect(request).toMatchObject({ type: 'revision', group: 1 });
    const reply: GroupReply = { type: 'revision', served: { node: 2, ballot: 5, revision } };
    rig.router.onForwarded(2, { type: 'forwarded', id, reply });
  };

  it('goes to the leader while a slow disk keeps this member behind', () => {
    const { rig } = follower();
    rig.trailsLeader = true;
    rig.submit(local());
    expect(rig.sent).toMatchObject([{ to: 2, message: { type: 'forward', request: local() } }]);
  });

  it('is served by a follower without any message to a peer', () => {
    const { rig, asked } = follower();
    rig.submit(local({ floor: 7 }));
    expect(asked()).toEqual([local({ floor: 7 })]);
    expect(rig.sent).toEqual([]);
  });

  it('with a maximum age of 0 asks the leader for its revision each time, and waits for it', () => {
    const { rig, asked } = follower();
    rig.submit(local({ floor: 7, ageMsMax: 0 }));
    expect(asked()).toEqual([]);
    revisionIs(rig, 9);
    expect(asked()).toEqual([local({ floor: 9 })]);
    rig.submit(local({ ageMsMax: 0 }));
    expect(rig.sent).toHaveLength(2);
  });

  it("reuses the leader's revision within its maximum age, counted from when the leader was asked", () => {
    const { rig, asked } = follower();
    rig.submit(local({ ageMsMax: 100 }));
    rig.nowMs += 60;
    revisionIs(rig, 9);
    asked();
    rig.nowMs += 30;
    rig.submit(local({ ageMsMax: 100 }));
    expect(asked()).toEqual([local({ floor: 9 })]);
    // By a clock that may be slow.
    rig.nowMs += 6;
    rig.submit(local({ ageMsMax: 100 }));
    expect(asked()).toEqual([]);
    expect(rig.sent).toHaveLength(2);
  });

  it('shares a pending revision request if that is recent enough for its maximum age', () => {
    const { rig, asked } = follower();
    rig.submit(local({ ageMsMax: 100 }));
    rig.nowMs += 50;
    rig.submit(local({ floor: 12, ageMsMax: 100 }));
    expect(rig.sent).toHaveLength(1);
    revisionIs(rig, 9);
    expect(asked()).toEqual([local({ floor: 9 }), local({ floor: 12 })]);
    rig.nowMs += 100;
    rig.submit(local({ ageMsMax: 100 }));
    rig.nowMs += 50;
    rig.submit(local({ ageMsMax: 50 }));
    expect(rig.sent).toHaveLength(3);
  });

  it('sends a new revision request if all waiters have abandoned the pending one', () => {
    const { rig } = follower();
    let isGone = false;
    rig.router.submit(local({ ageMsMax: 100 }), false, { reply: () => undefined, isAbandoned: () => isGone });
    isGone = true;
    rig.submit(local({ ageMsMax: 100 }));
    expect(rig.sent).toHaveLength(2);
  });

  it('asks the leader only if the client has seen a higher revision than this member has applied', () => {
    const { rig, asked } = follower();
    rig.submit(local({ floor: 3, after: { revision: 5, inOneOrder: true } }));
    expect(asked()).toEqual([local({ floor: 5 })]);
    expect(rig.sent).toEqual([]);
    rig.submit(local({ after: { revision: 6, inOneOrder: false } }));
    expect(rig.forwarded().request).toEqual({ type: 'revision', group: 1, atLeast: 0 });
    revisionIs(rig, 4);
    expect(asked()).toEqual([local({ floor: 4 })]);
    rig.submit(local({ after: { revision: 6, inOneOrder: true } }));
    expect(rig.forwarded().request).toEqual({ type: 'revision', group: 1, atLeast: 6 });
    revisionIs(rig, 7);
    expect(asked()).toEqual([local({ floor: 7 })]);
  });

  it('has an implausibly high client revision capped by a bound based on the wall clock', () => {
    const { rig } = follower();
    const most = Number.MAX_SAFE_INTEGER;
    rig.submit(put(b('v'), { after: most }), true);
    expect(rig.forwarded().request).toMatchObject({ after: 2 ** 50 });
    rig.sleptMs = Date.UTC(2030, 0);
    rig.submit(local({ after: { revision: most, inOneOrder: true } }));
    expect(rig.forwarded().request).toMatchObject({ atLeast: (rig.nowMs + rig.sleptMs) * 1000 });
  });

  it('allows for a clock that runs 5% slow when it checks its maximum age', () => {
    const { rig, asked } = follower();
    rig.submit(local({ ageMsMax: 20_000 }));
    revisionIs(rig, 9);
    asked();
    rig.nowMs += 19_000;
    rig.submit(local({ ageMsMax: 20_000 }));
    expect(asked()).toEqual([]);
  });

  it('asks the leader again after the machine was suspended', () => {
    const { rig, asked } = follower();
    rig.submit(local({ ageMsMax: 100 }));
    revisionIs(rig, 9);
    asked();
    rig.sleptMs = 60_000;
    rig.submit(local({ ageMsMax: 100 }));
    expect(asked()).toEqual([]);
    expect(rig.sent).toHaveLength(2);
  });

  it('is refused with alternatives if the protocol lacks its level, but accepted as eventual', () => {
    const rig = new Rig().follow(1);
    const groups = whole.groups.map((group) => (group.id === 1 ? { ...group, protocol: 'ordering' } : group));
    rig.layout = { ...whole, groups };
    expect(rig.submit(local({ floor: 0 }))).toMatchObject({
      code: 'unsupported',
      message:
        'group 1 runs ordering, which does not offer this consistency level; use eventual, or omit the level for a read that is sequential within the group',
    });
    rig.submit(local());
    expect(rig.replies).toHaveLength(1);
  });
});
