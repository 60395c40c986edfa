import { expect, it, onTestFinished } from 'vitest';
import { limitSegmentPool, SEGMENT_BYTES, SegmentMemory } from '../../../src/core/state/history/segment-memory.ts';

const full = (fill: number) => new Uint8Array(SEGMENT_BYTES).fill(fill);

it('reuses the memory of a segment once its flush has ended, and not before', () => {
  const [memory, other] = [new SegmentMemory(), new SegmentMemory()];
  const flushing = memory.copy(full(1));
  const flushed = memory.startFlush();
  const later = memory.copy(full(2));
  other.copy(full(3));
  expect(flushing).toEqual(full(1));
  flushed();
  expect(other.copy(full(4)).buffer).toBe(flushing.buffer);
  other.copy(full(5));
  expect(later).toEqual(full(2));
});

it.each([1, 2 * SEGMENT_BYTES])('gives a segment of %i bytes memory of its own size', (bytes) => {
  expect(new SegmentMemory().copy(new Uint8Array(bytes)).buffer.byteLength).toBe(bytes);
});

it('keeps no more free buffers than its share holds', () => {
  onTestFinished(() => limitSegmentPool(Infinity));
  limitSegmentPool(3 * SEGMENT_BYTES);
  const memory = new SegmentMemory();
  const take = () => [1, 2, 3, 4].map((fill) => memory.copy(full(fill)).buffer);
  const first = take();
  memory.startFlush()();
  expect(take().filter((buffer) => first.includes(buffer))).toHaveLength(2);
});
