import type { Random } from '@kvorum/common';

/** 64 random bits, as 16 hexadecimal digits. */
export function randomId(random: Random): string {
  const half = (): string => random.nextUint32().toString(16).padStart(8, '0');
  return half() + half();
}
