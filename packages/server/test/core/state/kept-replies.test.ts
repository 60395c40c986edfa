import type { CommandResult } from '@kvorum/common';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { KeptReplies } from '../../../src/core/state/kept-replies.ts';

const change = fc.record({
  kind: fc.constantFrom('written', 'written', 'mismatch', 'forget'),
  from: fc.nat(40),
  count: fc.integer({ min: 1, max: 8 }),
  ahead: fc.nat(1),
});

it('replies that are stored as ranges match a plain map, in contents and in counted bytes', () => {
  const property = fc.property(fc.array(change, { maxLength: 30 }), (changes) => {
    const [kept, model] = [new KeptReplies(), new Map<number, CommandResult>()];
    for (const { kind, from, count, ahead } of changes) {
      if (kind === 'forget') {
        kept.forgetBelow(from);
        for (const sequence of model.keys()) if (sequence < from) model.delete(sequence);
        continue;
      }
      for (let sequence = from; sequence < from + count && !model.has(sequence); sequence += 1) {
        const version = 100 + sequence + ahead;
        const result = kind === 'written' ? { type: kind, version } : { type: kind, version, value: new Uint8Array(5) };
        kept.add(sequence, result);
        model.set(sequence, result);
      }
    }
    const sequences = Array.from({ length: 50 }, (_, sequence) => sequence);
    expect(sequences.map((each) => kept.get(each))).toEqual(sequences.map((each) => model.get(each)));
    expect([...kept.entries()]).toEqual([...model].sort(([a], [b]) => a - b));
    expect(kept.bytes).toBe([...model.values()].reduce((sum, { type }) => sum + (type === 'written' ? 32 : 37), 0));
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});
