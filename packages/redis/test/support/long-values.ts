/** Long values for tests, and a count of their chunks. */
import { createHash } from 'node:crypto';
import type { Client } from '@kvorum/client';
import { hiddenKinds } from '@kvorum/common/internal';
import { idOfChunk } from '../../src/data/chunks.ts';
import { fromBytes, toBytes } from '../../src/resp/reply.ts';

export const MIB = 1024 * 1024;

/** Binary text whose period is a prime, so that all its chunks differ. */
export function textOf(seed: number | string, length: number): string {
  const period = createHash('shake128', { outputLength: 1009 }).update(String(seed)).digest();
  return Buffer.alloc(length, period).toString('latin1');
}

/** Shortens a long text to its start and a digest, so that a failed comparison stays readable. */
export function brief(text: string): string {
  if (text.length < 300) return text;
  return `${JSON.stringify(text.slice(0, 12))} ${createHash('sha1').update(text, 'latin1').digest('hex')}`;
}

export function briefBulk(text: string): string {
  return brief(`$${text.length}\r\n${text}\r\n`);
}

export async function storedChunks(client: Client): Promise<Uint8Array[]> {
  const keys: Uint8Array[] = [];
  for await (const { key } of client.keys({ prefix: toBytes(hiddenKinds.attachment) }))
    if (idOfChunk(fromBytes(key)) !== undefined) keys.push(key);
  return keys;
}
