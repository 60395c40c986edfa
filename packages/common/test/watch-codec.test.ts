import { Noise, survives } from '@kvorum/testing';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Change, WatchEnd, WatchPart, WatchRequest, WatchTarget } from '../src/index.ts';
import {
  decodeChanges,
  DecodeError,
  decodeReplies,
  decodeRequests,
  encodeChanges,
  encodeReplies,
  encodeRequests,
  floorReasons,
} from '../src/index.ts';

const RUNS = { seed: 1, numRuns: 100 };

const bytes = fc.uint8Array({ maxLength: 8 });
const revision = fc.maxSafeNat();
const group = fc.nat(1024);
const optional = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(value, { nil: undefined });
const is = <const T>(type: T): fc.Arbitrary<T> => fc.constant(type);

const target: fc.Arbitrary<WatchTarget> = fc.oneof(
  fc.record({ type: is('key'), key: bytes }),
  fc.record({ type: is('expiries') }),
  fc.record({ type: is('range'), start: bytes, end: optional(bytes) }),
  fc.record({ type: is('lock'), name: bytes, token: optional(revision) }),
);
const request: fc.Arbitrary<WatchRequest> = fc.record({
  type: is('watch'),
  target,
  groups: fc.array(fc.record({ group, from: optional(revision) }), { maxLength: 4 }),
  splits: optional(fc.integer({ min: 1, max: 10 })),
});

const keyed = { revision: fc.integer({ min: 101, max: 200 }), key: bytes };
const change: fc.Arbitrary<Change> = fc.oneof(
  fc.record({ ...keyed, type: is('put'), value: bytes }),
  fc.record({ ...keyed, type: is('delete') }),
  fc.record({ ...keyed, type: is('expired') }),
  fc.record({ ...keyed, type: is('granted'), token: revision, value: bytes }),
  fc.record({ ...keyed, type: is('released'), token: revision }),
);
const changes = fc.array(change, { maxLength: 4 }).map((list) => list.sort((a, b) => a.revision - b.revision));
const end: fc.Arbitrary<WatchEnd> = fc.oneof(
  fc.record({ type: is('compacted'), floor: revision, reason: fc.constantFrom(...floorReasons) }),
  fc.record({ type: is('future'), revision }),
  fc.record({ type: is('moved'), epoch: fc.nat() }),
  fc.record({ type: is('unavailable') }),
);
const part: fc.Arbitrary<WatchPart> = fc.oneof(
  fc.record({ type: is('ended'), group, end }),
  fc.record({
    type: is('progress'),
    group,
    from: fc.nat(100),
    to: revision.map((to) => Math.max(to, 200)),
    changes: changes.map(encodeChanges),
    ageMs: optional(fc.nat()),
    largeCommits: optional(fc.array(fc.record({ first: revision, last: revision }), { maxLength: 2 })),
  }),
);

const frameOf = (parts: readonly WatchPart[]): Uint8Array =>
  encodeReplies([{ id: 1, body: { type: 'watched', parts } }]);

/** The changes of a reply that decodes must decode too. */
function decodeFully(frame: Uint8Array): void {
  for (const { body } of decodeReplies(frame)) {
    for (const each of body.type === 'watched' ? body.parts : [])
      if (each.type === 'progress') expect(() => decodeChanges(each.changes)).not.toThrow();
  }
}

describe('the messages of a watch', () => {
  it('decode to what was encoded, and to a DecodeError at worst when they are damaged', () => {
    const noise = new Noise(1);
    const property = fc.property(request, fc.array(part, { maxLength: 4 }), changes, (body, parts, list) => {
      const asked = encodeRequests([{ id: 1, body, credit: 1 }]);
      expect(decodeRequests(asked)[0]?.body).toEqual(body);
      expect(decodeReplies(frameOf(parts))[0]?.body).toEqual({ type: 'watched', parts });
      expect(decodeChanges(encodeChanges(list))).toEqual(list);
      for (let round = 0; round < 10; round += 1) {
        survives(decodeRequests, noise.mutate(asked));
        survives(decodeFully, noise.mutate(frameOf(parts)));
      }
    });
    fc.assert(property, RUNS);
  });

  it.each([[[5]], [[10]], [[8, 7]]])('do not decode with the revisions %j in (5, 9]', (revisions) => {
    const list = revisions.map((each): Change => ({ type: 'delete', revision: each, key: Uint8Array.of(1) }));
    const frame = frameOf([{ type: 'progress', group: 1, from: 5, to: 9, changes: encodeChanges(list), ageMs: 0 }]);
    expect(() => decodeReplies(frame)).toThrow(DecodeError);
  });
});
