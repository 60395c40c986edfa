import fc from 'fast-check';
import { expect, it } from 'vitest';
import { pack, unpack } from '../src/execution/threads/pieces.ts';

it('pack and unpack round-trip long arrays and maps that are nested in an object', async () => {
  const length = fc.constantFrom(0, 1, 2048, 2049, 4096, 5000);
  const property = fc.asyncProperty(length, length, fc.string(), async (items, entries, text) => {
    const reads = new Map(Array.from({ length: entries }, (_, at) => [`${at}`, at % 2 ? { text } : undefined]));
    const value = {
      reads,
      steps: [text, { commands: [Array.from({ length: items }, (_, at) => text + at)] }],
      none: null,
    };
    const copy = await unpack(structuredClone(await pack(value)));
    expect(JSON.stringify({ ...copy, reads: [...copy.reads] })).toBe(JSON.stringify({ ...value, reads: [...reads] }));
  });
  await fc.assert(property, { numRuns: 12 });
});
