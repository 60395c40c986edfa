import { EPOCH_MAX, PARTITIONS_MAX, Writer } from '@kvorum/common';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { bytes, groupReply, groupRequest, layout, uint } from '@kvorum/test-support/core/arbitraries';
import { fuzz, survives } from '@kvorum/test-support/fuzz';
import { runsOf } from '@kvorum/test-support/sample';
import type { PeerMessage } from '../../../src/core/index.ts';
import { decodePeerFrame, INCARNATION_MAX, writePeerMessage, beginReplicaMessage } from '../../../src/core/index.ts';

const group = fc.nat(PARTITIONS_MAX);
const incarnation = fc.nat(INCARNATION_MAX);
const epoch = fc.oneof(fc.nat(300), fc.constantFrom(2 ** 31, EPOCH_MAX));
const type = <T extends string>(name: T): fc.Arbitrary<T> => fc.constant(name);
const heartbeat = fc.record({ group, body: bytes });

const commitCount = fc.record({ count: uint, proof: uint });
const commits = fc.array(fc.record({ home: group, group, revision: uint }), { maxLength: 3 });
const message: fc.Arbitrary<PeerMessage> = fc.oneof(
  fc.record({ type: type('heartbeat-request'), round: uint }),
  fc.record({
    type: type('heartbeat-reply'),
    round: uint,
    incarnation,
    number: uint,
    epoch,
    reaches: fc.array(uint, { maxLength: 4 }),
    groups: fc.array(heartbeat, { maxLength: 4 }),
  }),
  fc.record({ type: type('commits'), own: commitCount, yours: commitCount }),
  fc.record({ type: type('replica'), group, body: bytes }),
  fc.record({ type: type('forward'), id: uint, incarnation, hops: uint, request: groupRequest }),
  fc.record({
    type: type('forward'),
    id: uint,
    incarnation,
    hops: uint,
    request: groupRequest,
    reader: fc.array(fc.nat(2 ** 32 - 1), { minLength: 4, maxLength: 4 }),
  }),
  fc.record({ type: type('forwarded'), id: uint, reply: groupReply }),
  fc.record({ type: type('layout-request') }),
  fc.record({ type: type('layout'), layout }),
  fc.record({
    type: type('snapshot-request'),
    group,
    transfer: uint,
    part: uint,
    atLeast: uint,
    resume: fc.option(fc.record({ index: uint, lastKey: fc.uint8Array() }), { nil: undefined }),
  }),
  fc.record({ type: type('snapshot-retain'), group, index: uint }),
  fc.record({
    type: type('pin'),
    body: fc.oneof(
      fc.record({ step: type('pause'), barrier: uint, groups: fc.array(group) }),
      fc.record({ step: type('confirm'), pin: uint, commits }),
      fc.record({ step: fc.constantFrom('renew', 'drop'), pin: uint }),
      fc.record({ step: type('pinned'), barrier: uint, pin: uint, commits }),
      fc.record({ step: type('confirmed'), barrier: uint, pin: uint }),
      fc.record({ step: type('refused'), barrier: uint, pin: uint, code: type('busy'), message: fc.string() }),
    ),
  }),
  fc.record({ type: type('disk-full') }),
  fc.record({ type: type('large-request') }),
  fc.record({
    type: type('redis-report'),
    report: fc.record({
      incarnation: fc.nat(),
      address: fc.constant({ host: 'db', port: 6379 }),
      canServe: fc.boolean(),
      penalty: fc.nat(),
      blamed: fc.array(fc.nat()),
      term: fc.nat(),
      primary: fc.nat(),
      subscribers: fc.array(fc.nat()),
    }),
  }),
  fc.record({ type: type('complaint') }),
  fc.record({
    type: type('time'),
    group: fc.nat(12),
    body: fc.oneof(
      fc.record({ step: fc.constant('poll' as const), id: uint, lostMs: uint }),
      fc.record({ step: fc.constant('inquiry' as const), id: uint }),
      fc.record({ step: fc.constant('estimate' as const), id: uint, logMs: uint }),
      fc.record({ step: fc.constant('credited' as const), id: uint, logMs: uint, logLength: uint }),
    ),
  }),
  fc.record({ type: type('decision-request') }),
  fc.record({ type: type('sync-time-request'), isSlow: fc.boolean(), wantsProbe: fc.boolean() }),
  fc.record({ type: type('sync-time-reply'), syncMs: fc.nat() }),
  fc.record({ type: type('sync-wave'), origin: fc.nat(), number: fc.nat(), groups: fc.array(fc.nat(12)) }),
  fc.record({ type: type('disk-space'), isLow: fc.boolean(), isBacklogged: fc.boolean(), spareBytes: fc.nat() }),
  fc.record({ type: type('clock-request'), probe: uint }),
  fc.record({ type: type('memory'), sessionBytes: uint, leaseBytes: uint, partBytes: uint, isFull: fc.boolean() }),
  fc.record({ type: type('clock-reply'), probe: uint, wallMs: uint }),
  fc.record({ type: type('scrub-request'), shortage: uint }),
  fc.record({ type: type('scrub-refusal'), shortage: uint }),
  fc.record({ type: type('size-request'), shortage: uint }),
  fc.record({
    type: type('size-reply'),
    shortage: uint,
    epoch: uint,
    groups: fc.array(fc.record({ group, bytes: uint })),
  }),
  fc.record({
    type: type('split-report'),
    epoch: uint,
    isShortOfDisk: fc.boolean(),
    ready: fc.array(group),
    led: fc.array(group),
  }),
  fc.record({ type: type('silence-request'), nodes: fc.array(uint) }),
  fc.record({ type: type('silence-reply'), silences: fc.array(fc.record({ node: uint, ms: uint })) }),
  fc.record({
    type: type('spare'),
    spare: fc.record(
      {
        instance: fc.string({ maxLength: 12 }),
        address: fc.constant({ host: 'h', port: 1 }),
        zone: fc.constant('eu-1a'),
      },
      { requiredKeys: ['instance', 'address'] },
    ),
  }),
  fc.record(
    {
      ...{ type: type('snapshot-request'), group, transfer: uint, part: uint, atLeast: uint },
      kept: fc.record({ proof: bytes }),
      bytes: fc.integer({ min: 1, max: 2 ** 21 }),
    },
    { requiredKeys: ['type', 'group', 'transfer', 'part', 'atLeast', 'kept'] },
  ),
  fc.record({
    ...{ type: type('snapshot-inventory'), group, transfer: uint, number: uint, isLast: fc.boolean(), checksum: uint },
    digests: fc.array(fc.record({ key: bytes, value: fc.uint8Array({ minLength: 8, maxLength: 8 }) })),
  }),
  fc.record({
    ...{ type: type('snapshot-part'), group, transfer: uint, part: uint, checksum: uint, index: uint, proof: bytes },
    compared: uint,
    records: fc.array(fc.record({ key: bytes, value: fc.option(fc.uint8Array({ minLength: 1 }), { nil: undefined }) })),
  }),
  fc.record({ type: type('snapshot-lost'), group, transfer: uint }),
  fc.record({
    ...{ type: type('snapshot-part'), group, transfer: uint, part: uint, checksum: uint, index: uint, proof: bytes },
    isChanges: fc.constant(true as const),
    records: fc.array(fc.record({ key: bytes, value: fc.option(fc.uint8Array({ minLength: 1 }), { nil: undefined }) })),
  }),
  fc.record({
    type: type('snapshot-part'),
    group,
    transfer: uint,
    part: uint,
    checksum: uint,
    index: uint,
    proof: bytes,
    records: fc.array(fc.record({ key: bytes, value: bytes }), { maxLength: 4 }),
  }),
);

const messages = fc.array(message, { maxLength: 6 });

function encode(list: readonly PeerMessage[]): Uint8Array {
  const writer = new Writer();
  for (const item of list) writePeerMessage(writer, item);
  return writer.finish();
}

describe('peer messages', () => {
  it('of every kind round-trip through a frame', () => {
    const seen = new Set<string>();
    const property = fc.property(messages, (sent) => {
      for (const item of sent) {
        seen.add(item.type);
      }
      expect(decodePeerFrame(encode(sent))).toEqual(sent);
    });
    fc.assert(property, { seed: 20260101, numRuns: 400 });
    expect(seen.size).toBe(35);
  });

  it('decode the same given earlier group heartbeats, and reuse those that are unchanged', () => {
    const groupsOf = (item: PeerMessage) => (item.type === 'heartbeat-reply' ? item.groups : []);
    let kept = 0;
    const property = fc.property(messages, messages, (earlier, sent) => {
      const before = [...sent, ...earlier].flatMap(groupsOf);
      const decoded = decodePeerFrame(encode(sent), before);
      expect(decoded).toEqual(sent);
      kept += decoded.flatMap(groupsOf).filter((group) => before.includes(group)).length;
    });
    fc.assert(property, { seed: 20260102, numRuns: 400 });
    expect(kept).toBeGreaterThan(10);
  });

  it('copy heartbeat bodies, so that keeping one does not retain the frame', () => {
    const group = { group: 1, body: Uint8Array.of(1, 2, 3) };
    const reply = {
      type: 'heartbeat-reply',
      round: 1,
      incarnation: 1,
      number: 1,
      epoch: 1,
      reaches: [],
      groups: [group],
    } as const;
    const frame = encode([reply]);
    const [decoded] = decodePeerFrame(frame);
    const [kept] = decoded?.type === 'heartbeat-reply' ? decoded.groups : [];
    expect(kept).toEqual(group);
    expect(kept?.body.buffer).not.toBe(frame.buffer);
  });

  it('in a truncated frame decode to a prefix of the messages or throw DecodeError', () => {
    const property = fc.property(messages, (sent) => {
      const frame = encode(sent);
      for (let length = 0; length < frame.length; length += 1) {
        let decoded: PeerMessage[] = [];
        const ok = survives((part) => (decoded = decodePeerFrame(part)), frame.subarray(0, length));
        if (ok) expect(decoded).toEqual(sent.slice(0, decoded.length));
        if (ok) expect(decoded.length).toBeLessThan(sent.length);
      }
    });
    fc.assert(property, { seed: 20260102, numRuns: runsOf(60) });
  });

  fuzz('throw nothing but DecodeError for random and mutated frames', 13, (noise, decodes) => {
    let decoded = 0;
    for (let times = 0; times < runsOf(300_000); times += 1) {
      decoded += Number(decodes(decodePeerFrame, noise.bytes(1 + noise.below(40))));
    }
    expect(decoded).toBeGreaterThan(runsOf(100));
    const frames = fc.sample(messages, { seed: noise.next(), numRuns: 200 }).map(encode);
    for (let times = 0; times < runsOf(500); times += 1) {
      for (const frame of frames) decodes(decodePeerFrame, noise.mutate(frame));
    }
  });

  it('between replicas have the same bytes whether written in place or encoded from a body', () => {
    const body = Uint8Array.of(1, 2, 3);
    const writer = new Writer();
    const start = beginReplicaMessage(writer, 7);
    writer.raw(body).endSized(start);
    expect(writer.finish()).toEqual(encode([{ type: 'replica', group: 7, body }]));
  });

  it.each<[what: string, write: (writer: Writer) => void]>([
    [
      'an incarnation',
      (writer) =>
        writer
          .u8(1)
          .uint(1)
          .uint(INCARNATION_MAX + 1)
          .uint(1)
          .uint(1)
          .uint(0),
    ],
    [
      'an epoch',
      (writer) =>
        writer
          .u8(1)
          .uint(1)
          .uint(1)
          .uint(1)
          .uint(EPOCH_MAX + 1)
          .uint(0),
    ],
    [
      'a group',
      (writer) =>
        writer
          .u8(2)
          .uint(PARTITIONS_MAX + 1)
          .u32(0),
    ],
    [
      'a heartbeat',
      (writer) => writer.u8(1).uint(1).uint(1).uint(1).uint(1).uint(1).uint(1).bytes(new Uint8Array(1025)),
    ],
  ])('with %s over its bound are refused', (_what, write) => {
    const writer = new Writer();
    write(writer);
    expect(survives(decodePeerFrame, writer.finish())).toBe(false);
  });

  it('do not carry status, layout or check-in answers as a group’s reply', () => {
    for (const kind of [4, 5, 6]) {
      expect(survives(decodePeerFrame, Uint8Array.of(5, 1, kind, 0, 0, 0, 0, 0, 0, 0))).toBe(false);
    }
  });
});
