import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';
import { Writer } from '@kvorum/common';
import fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ChangeRing } from '../../../../src/core/features/watch/change-ring.ts';

it("hands on no boxed number, which would change the layout of V8's objects", () => {
  setFlagsFromString('--allow-natives-syntax');
  onTestFinished(() => setFlagsFromString('--no-allow-natives-syntax'));
  const isSmallInteger = runInThisContext('(value) => %IsSmi(value)') as (value: number) => boolean;
  const ring = new ChangeRing(() => undefined);
  const entry = new Uint8Array(100);
  ring.put(entry, 1, 4, 7, entry, 5, 100);
  const writer = new Writer();
  ring.write(0, writer);
  expect(isSmallInteger(ring.revisionAt(0))).toBe(true);
  expect(isSmallInteger(writer.length)).toBe(true);
});

it('allocates little more than the memory that it reports, just above a power of two', () => {
  let allocatedBytes = 0;
  const construct = (target, [length]) => {
    allocatedBytes += length * target.BYTES_PER_ELEMENT;
    return new target(length);
  };
  vi.stubGlobal('Float64Array', new Proxy(Float64Array, { construct }));
  onTestFinished(() => void vi.unstubAllGlobals());
  const ring = new ChangeRing(() => undefined);
  const entry = new Uint8Array(8);
  for (let revision = 1; revision <= 4097; revision += 1) ring.put(entry, 0, 4, revision, entry, 4, 8);
  expect(allocatedBytes).toBeGreaterThan(0);
  expect(allocatedBytes).toBeLessThanOrEqual(ring.bytes);
});

it('keeps the newest changes in order while it grows and is trimmed', () => {
  const steps = fc.array(fc.record({ added: fc.constantFrom(1, 127, 128, 129, 300), kept: fc.nat(4) }));
  const property = fc.property(steps, (each) => {
    const ring = new ChangeRing(() => undefined);
    for (const { added, kept } of each) {
      for (let count = 0; count < added; count += 1) ring.delete(Uint8Array.of(ring.end + 1), ring.end + 1);
      ring.trim((ring.bytes * kept) / 4);
      const seen: number[][] = [];
      const onKey = (bytes, start, _, revision) => seen.push([revision, bytes[start]]);
      for (let position = ring.positionAfter(0); position < ring.end; position += 1) ring.visit(position, { onKey });
      const revisions = Array.from({ length: ring.end - ring.floor }, (_, index) => ring.floor + 1 + index);
      expect(seen).toEqual(revisions.map((revision) => [revision, revision % 256]));
    }
    ring.trim(0);
    expect(ring.bytes).toBe(0);
  });
  fc.assert(property, { seed: 1, numRuns: 50 });
});
