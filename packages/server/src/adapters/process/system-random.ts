/** Implements the Random port with the operating system's generator. */
import { randomBytes } from 'node:crypto';
import type { Random } from '@kvorum/common';

export const systemRandom: Random = { nextUint32: () => randomBytes(4).readUInt32BE() };
