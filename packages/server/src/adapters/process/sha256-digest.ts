/** Implements the Digest port with SHA-256. */
import { hash } from 'node:crypto';

/** The length of a digest, which is the first six bytes of the hash. */
const HEX_DIGITS = 12;

export function sha256Digest(text: string): number {
  return Number.parseInt(hash('sha256', text).slice(0, HEX_DIGITS), 16);
}
