import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { HubRig } from './hub-rig.ts';

const EXPIRIES = { type: 'expiries' } as const;

function expire(rig: HubRig, key: string): void {
  const { sink, applied } = rig.replica();
  sink.expired(mapKeyToBytes(key), applied.revision + 1);
  rig.advanceTo(applied.revision + 1);
  rig.clock.settle();
}

it('sends only the expiries of ordinary and named keys, and waits for no intent', () => {
  const rig = new HubRig();
  rig.prepare([{ key: b('locked'), value: b('') }]);
  const stream = rig.connect().watch(EXPIRIES, { 1: 1 });
  rig.put('written');
  for (const key of ['plain', `${hiddenKinds.temporary}cursor`, `${hiddenKinds.named}1named`]) expire(rig, key);
  expect(stream.of().changes.map(({ key }) => bytesToMapKey(key))).toEqual(['plain', `${hiddenKinds.named}1named`]);
});

it('resumes from a cursor that writes have pushed out of the ring of all changes', () => {
  const rig = new HubRig({ watchHistoryBytesPerGroupMax: 1_000_000, watchHistoryBytesPerNodeMax: 1_000_000 });
  expire(rig, 'early');
  for (let count = 0; count < 30; count += 1) rig.put('large', 100_000);
  expire(rig, 'late');
  const stream = rig.connect().watch(EXPIRIES, { 1: 0 });
  rig.clock.settle();
  expect(stream.keys).toEqual(['early', 'late']);
});

it('ends as compacted if its own ring has dropped an expiry', () => {
  const rig = new HubRig({ watchHistoryBytesPerGroupMax: 100_000 });
  for (let count = 0; count < 200; count += 1) expire(rig, 'k'.repeat(1000));
  const stream = rig.connect().watch(EXPIRIES, { 1: 0 });
  rig.clock.settle();
  expect(stream.of().end).toMatchObject({ type: 'compacted', reason: 'overtaken' });
});

it('ends as compacted at a fence', () => {
  const rig = new HubRig();
  const stream = rig.connect().watch(EXPIRIES, { 1: 0 });
  rig.clock.settle();
  rig.replica().sink.reset(100, 'fenced');
  rig.advanceTo(100);
  rig.clock.settle();
  expect(stream.of().end).toMatchObject({ type: 'compacted', reason: 'fenced' });
});
