import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';
import { Writer } from '@kvorum/common';
import { expect, it, onTestFinished } from 'vitest';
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
