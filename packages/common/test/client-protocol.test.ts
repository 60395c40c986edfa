import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  command,
  commandResult,
  fixed,
  generatedTypes,
  groupReply,
  groupRequest,
  layout,
  replies,
  requests,
} from '@kvorum/test-support/core/arbitraries';
import { fuzz, survives } from '@kvorum/test-support/fuzz';
import { runsOf } from '@kvorum/test-support/sample';
import type { ExecuteRequest, Reply, Request } from '../src/index.ts';
import {
  decodeAll,
  decodeCommands,
  DecodeError,
  decodeReplies,
  decodeRequests,
  encodeCommands,
  encodeGets,
  encodeReplies,
  encodeRequests,
  defaultLimits,
  NODES_MAX,
  REQUESTS_PER_FRAME_MAX,
  readCommand,
  readCommandResult,
  readGroupReply,
  readGroupRequest,
  readLayout,
  writeCommand,
  writeCommandResult,
  writeGroupReply,
  writeGroupRequest,
  writeLayout,
  Writer,
} from '../src/index.ts';

/** How many different kinds the property saw: a kind that is never generated is not tested. */
class Kinds {
  readonly seen = new Set<string>();

  note(value: unknown): void {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return;
    const { type } = value as { type?: string };
    if (type !== undefined) this.seen.add(type);
    // The results inside it are among the kinds of replies.
    if (type === 'decide') return;
    if (type === 'execute') this.note(decodeCommands((value as ExecuteRequest).commands));
    for (const inner of Object.values(value)) this.note(inner);
  }
}

/** Enough runs to generate the rarest kind. */
const everyKind = { ...fixed, numRuns: 2500 };

describe('requests', () => {
  it('of every kind survive a frame', () => {
    const kinds = new Kinds();
    const property = fc.property(requests, (sent) => {
      kinds.note(sent);
      expect(decodeRequests(encodeRequests(sent))).toEqual(sent);
    });
    // Most requests have no commands, so the kinds of steps are too rare among them.
    const commands = encodeCommands(
      fc.sample(command, fixed).map((each, place) => ({ sequence: place, command: each })),
    );
    const request = { type: 'execute', group: 1, session: 1, floor: 0, after: 0, commands };
    fc.assert(property, { ...everyKind, examples: [[[{ id: 1, body: { type: 'group', forward: false, request } }]]] });
    const expected = [
      'access cancel check-in clients credit group layout snapshot status create enforce fetch backup restore replace list revoke',
      'execute local-read open-session read revision gets',
      ...generatedTypes.operations,
      'version exists value touch expire none keep initial-ttl past-deadline unix-deadline lease',
      'chain absent-or-value index orphan unlisted cover mark unmark delete-entry drop-orphan relist-orphan',
    ];
    expect(kinds.seen).toEqual(new Set(expected.join(' ').split(' ')));
  });

  it('are refused if one frame holds more than 65,536 operations in total', () => {
    const query = encodeGets(Array.from({ length: 1024 }, () => Uint8Array.of(1)));
    const body = { type: 'group', forward: false, request: { type: 'read', group: 1, query } } as const;
    const frame = (length: number): Uint8Array => encodeRequests(Array.from({ length }, (_, id) => ({ id, body })));
    expect(decodeRequests(frame(64))).toHaveLength(64);
    expect(() => decodeRequests(frame(65))).toThrow('more than 65536 operations in a frame');
  });

  it('encode to the golden bytes', () => {
    const key = Uint8Array.of(0x6b);
    const sent: Request[] = [
      { id: 1, body: { type: 'layout' } },
      { id: 2, body: { type: 'status' } },
      { id: 3, body: { type: 'group', forward: true, request: { type: 'open-session', group: 7 } } },
      {
        id: 300,
        body: { type: 'group', forward: false, request: { type: 'read', group: 7, query: { type: 'get', key } } },
      },
      {
        id: 5,
        body: {
          type: 'group',
          forward: false,
          request: {
            type: 'execute',
            group: 1,
            session: 2,
            floor: 4,
            after: 9,
            commands: encodeCommands([{ sequence: 3, command: { type: 'cas', key, expected: undefined, next: key } }]),
          },
        },
      },
      {
        id: 6,
        body: {
          type: 'check-in',
          instance: 'i',
          clusterId: undefined,
          address: { host: 'h', port: 80 },
          protocol: 'raft',
          replaces: 3,
        },
      },
      {
        id: 7,
        body: { type: 'group', forward: false, request: { type: 'read', group: 7, query: encodeGets([key, key]) } },
      },
    ];
    const hex = Buffer.from(encodeRequests(sent)).toString('hex');
    expect(hex).toBe(
      '010000' +
        '020001' +
        '030002010007' +
        'ac0200020002070000016b' +
        '0500020001010204090103' +
        '0101' +
        '6b00016b' +
        '0600030169000168' +
        '50' +
        '0472616674' +
        '03' +
        '070002000207' +
        '02016b016b',
    );
  });

  it('are refused if one frame holds too many of them', () => {
    const many = (count: number): Request[] =>
      Array.from({ length: count }, (_, id) => ({ id, body: { type: 'layout' } }));
    expect(decodeRequests(encodeRequests(many(REQUESTS_PER_FRAME_MAX)))).toHaveLength(REQUESTS_PER_FRAME_MAX);
    expect(() => decodeRequests(encodeRequests(many(REQUESTS_PER_FRAME_MAX + 1)))).toThrow(
      new DecodeError(`more than ${REQUESTS_PER_FRAME_MAX} requests in a frame`),
    );
  });

  it('decode even if their keys and values exceed the size limits', () => {
    const key = new Uint8Array(defaultLimits.keyBytesMax + 1);
    const value = new Uint8Array(defaultLimits.valueBytesMax + 1);
    const request = { type: 'execute', group: 1, session: 1, floor: 1, after: 0 } as const;
    const body = {
      type: 'group',
      forward: false,
      request: { ...request, commands: encodeCommands([{ sequence: 1, command: { type: 'put', key, value } }]) },
    } as const;
    expect(decodeRequests(encodeRequests([{ id: 1, body }]))).toHaveLength(1);
  });
});

describe('replies', () => {
  it('of every kind survive a frame', () => {
    const kinds = new Kinds();
    const property = fc.property(replies, (sent) => {
      kinds.note(sent);
      expect(decodeReplies(encodeReplies(sent))).toEqual(sent);
    });
    // Results, and above all those of steps, are too rare among the replies.
    const committed = { type: 'committed', version: 1, results: [{ type: 'touched', existed: true }] };
    const body = {
      type: 'results',
      results: [committed, ...fc.sample(commandResult, fixed)],
      served: { node: 1, ballot: 1, revision: 1 },
    };
    fc.assert(property, { ...everyKind, examples: [[[{ id: 1, body }]]] });
    const expected = [
      'access token-table token-set token-merge session results value values refused layout status clients snapshot checked-in revision page ttl lock-state lock-list removals history record usage quota-use',
      'index-marks index-entries index-list',
      'forming member spare elsewhere rejected not-yet',
      'touched put delete expired',
      ...generatedTypes.results,
    ];
    expect(kinds.seen).toEqual(new Set(expected.join(' ').split(' ')));
  });

  it('of the kind status do not decode as a group reply', () => {
    const [frame] = [encodeReplies([{ id: 0, body: { type: 'status', json: '{}' } }])];
    expect(() => decodeAll(frame.subarray(2), readGroupReply)).toThrow('status is not a group');
  });
});

/** A frame is a list, so a cut at the end of a message is a shorter frame; any other is none. */
function truncationsOf<T>(whole: readonly T[], frame: Uint8Array, decode: (bytes: Uint8Array) => T[]): void {
  for (let length = 0; length < frame.length; length += 1) {
    let decoded: T[] | undefined;
    if (!survives((bytes) => (decoded = decode(bytes)), frame.subarray(0, length))) continue;
    expect(decoded).toEqual(whole.slice(0, decoded?.length ?? 0));
    expect(decoded?.length).toBeLessThan(whole.length);
  }
}

describe('damaged frames', () => {
  const some = { ...fixed, numRuns: runsOf(60) };

  it('decode to a prefix of their messages or throw a DecodeError when truncated', () => {
    fc.assert(
      fc.property(requests, (sent) => truncationsOf<Request>(sent, encodeRequests(sent), decodeRequests)),
      some,
    );
    fc.assert(
      fc.property(replies, (sent) => truncationsOf<Reply>(sent, encodeReplies(sent), decodeReplies)),
      some,
    );
  });

  fuzz('throw nothing but DecodeError for random and mutated ones', 2, (noise, decodes) => {
    let decoded = 0;
    for (let times = 0; times < runsOf(100_000); times += 1) {
      decoded += Number(decodes(decodeRequests, noise.bytes(1 + noise.below(40))));
      decoded += Number(decodes(decodeReplies, noise.bytes(1 + noise.below(40))));
    }
    expect(decoded).toBeGreaterThan(runsOf(200));
    const sentRequests = fc.sample(requests, { seed: noise.next(), numRuns: 100 }).map((each) => encodeRequests(each));
    const sentReplies = fc.sample(replies, { seed: noise.next(), numRuns: 100 }).map(encodeReplies);
    for (let times = 0; times < runsOf(500); times += 1) {
      for (const frame of sentRequests) decodes(decodeRequests, noise.mutate(frame));
      for (const frame of sentReplies) decodes(decodeReplies, noise.mutate(frame));
    }
  });
});

describe('single values', () => {
  const cases = [
    ['command', command, writeCommand, readCommand],
    ['result', commandResult, writeCommandResult, readCommandResult],
    ['group request', groupRequest, writeGroupRequest, readGroupRequest],
    ['group reply', groupReply, writeGroupReply, readGroupReply],
    ['layout', layout, writeLayout, readLayout],
  ] as const;

  it.each(cases)('a %s round-trips, and every truncation of it is refused', (_name, arbitrary, write, read) => {
    const property = fc.property(arbitrary as fc.Arbitrary<never>, (value) => {
      const writer = new Writer();
      write(writer, value);
      const encoded = writer.finish();
      expect(decodeAll<unknown>(encoded, read)).toEqual(value);
      for (let length = 0; length < encoded.length; length += 1) {
        expect(survives((bytes) => decodeAll<unknown>(bytes, read), encoded.subarray(0, length))).toBe(false);
      }
    });
    fc.assert(property, { ...fixed, numRuns: runsOf(150) });
  });

  it.each(cases)('a %s of an unknown kind or format is refused', (_name, _arbitrary, _write, read) => {
    expect(() => decodeAll<unknown>(Uint8Array.of(99, 0, 0, 0), read)).toThrow(/unknown kind 99|of format 99/);
  });

  it('a layout with more nodes than there can be is refused', () => {
    const node = { address: { host: 'h', port: 1 }, instance: 'i' };
    const nodes = Array.from({ length: NODES_MAX + 1 }, (_, id) => ({ id, ...node }));
    const writer = new Writer();
    writeLayout(writer, { clusterId: 'c', epoch: 1, routing: 'tag', nodes, groups: [] });
    expect(() => decodeAll(writer.finish(), readLayout)).toThrow(`number over its limit of ${NODES_MAX}`);
  });
});
