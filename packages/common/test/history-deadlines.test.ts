import { expect, it } from 'vitest';
import { decodeAll, Writer } from '../src/index.ts';
import type { HistoryAnswer } from '../src/key-value/history.ts';
import { historyAnswer } from '../src/key-value/history.ts';

const details = { wasAbsent: false, expiry: 900, previousExpiry: 700, home: 0, decidedAt: 2 };

function pageWith(deadlines: object, logMs?: number): HistoryAnswer {
  const change = {
    position: { segment: 0, offset: 9 },
    type: 'put',
    key: Uint8Array.of(1),
    revision: 2,
    wallMs: 5,
    author: '',
    value: Uint8Array.of(2),
    previous: { version: 1, value: Uint8Array.of(3) },
    details: { ...details, ...deadlines },
  } as const;
  const reach = { floor: 0, sinceMs: 0, bornMs: 0, nowMs: 5, gaps: [] };
  return { type: 'history', changes: [change], next: change.position, reach, logMs };
}

it('encodes the deadlines of a page only with its log time', () => {
  const deadlines = { deadlineMs: 1000, previousDeadlineMs: 750 };
  const received = [pageWith(deadlines), pageWith(deadlines, 100)].map((page) => {
    const writer = new Writer();
    historyAnswer.write(writer, page);
    return decodeAll(writer.finish(), historyAnswer.read);
  });
  expect(received).toEqual([pageWith({}), pageWith(deadlines, 100)]);
});
