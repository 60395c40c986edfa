import { crc32 as zlibCrc32 } from 'node:zlib';
import { expect, it } from 'vitest';
import { crc32, useNativeCrc32 } from '../src/encoding/checksum.ts';

it('gives long records to the native implementation, with the same result', () => {
  const bytes = Uint8Array.from({ length: 1000 }, (_, place) => place * 31);
  const checksums = () => [crc32(bytes, 3, 100), crc32(bytes, 3, 900)];
  const own = checksums();
  let nativeBytes = 0;
  useNativeCrc32((part) => {
    nativeBytes += part.length;
    return zlibCrc32(part);
  });
  expect(checksums()).toEqual(own);
  expect(nativeBytes).toBe(897);
  useNativeCrc32(undefined);
});
