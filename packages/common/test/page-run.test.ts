import { expect, it } from 'vitest';
import { ANY_PAGE, DecodeError, decodeReplies, decodeRequests, encodeReplies, encodeRequests } from '../src/index.ts';
import { pagesIn, runFor, withinShare } from '../src/key-value/page-run.ts';

const layoutOf = (partitions: number) => ({ groups: Array(partitions + 1) });
const pageAt = (revision: number) => ({
  type: 'page',
  entries: [],
  count: revision,
  next: Uint8Array.of(revision),
  served: { node: 1, ballot: 1, revision },
});
const requestOf = (query: unknown) => [
  { id: 1, body: { type: 'group', forward: false, request: { type: 'read', group: 1, query } } },
];

it('shares twelve pages among the partitions', () => {
  const pagesUnder = (layout) => withinShare({ ...ANY_PAGE, run: runFor() }, layout).run?.pagesMax;
  expect([1, 2, 4, 12, 96].map((count) => pagesUnder(layoutOf(count)))).toEqual([12, 6, 3, undefined, undefined]);
});

it('carries a run and its pages through frames', () => {
  const requests = requestOf({ ...ANY_PAGE, run: runFor(500) });
  expect(decodeRequests(encodeRequests(requests))).toEqual(requests);
  const expiring = { ...pageAt(2), entries: [{ key: Uint8Array.of(1), version: 1, expiresInMs: 5 }] };
  const replies = [{ id: 1, body: { ...pageAt(1), following: [expiring, pageAt(3)] } }];
  expect(decodeReplies(encodeReplies(replies))).toEqual(replies);
});

it('refuses the run of a query that has no pages', () => {
  const frame = encodeRequests(requestOf({ type: 'get', key: Uint8Array.of(1), run: runFor() }));
  expect(() => decodeRequests(frame)).toThrow(DecodeError);
});

it.each([
  ['too many pages', Array.from({ length: 12 }, () => pageAt(2))],
  ['a run', [{ ...pageAt(2), following: [pageAt(3)] }]],
  ['another answer', [{ type: 'value', found: undefined, served: pageAt(2).served }]],
  ['a refusal', [{ type: 'refused', code: 'busy', message: '', leader: 0, epoch: 0 }]],
])('refuses a run with %s', (_, following) => {
  expect(() => decodeReplies(encodeReplies([{ id: 1, body: { ...pageAt(1), following } }]))).toThrow(DecodeError);
});

it('gives each page its own revision, and the staleness of the first', () => {
  const first = { ...pageAt(1), served: { ...pageAt(1).served, ageMs: 7 }, following: [pageAt(2)] };
  expect(pagesIn(first).map(({ count, served }) => [count, served.revision, served.ageMs])).toEqual([
    [1, 1, 7],
    [2, 2, 7],
  ]);
});
