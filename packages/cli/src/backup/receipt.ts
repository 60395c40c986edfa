/** The file beside a backup. It holds what the backup's name does not, and is readable without a secret key. */
import { Readable } from 'node:stream';
import { ByteReader } from './byte-reader.ts';
import { RECEIPT } from './names.ts';
import type { Place } from './place.ts';
import { MissingFile } from './place.ts';

const RECEIPT_BYTES_MAX = 256;

export interface Receipt {
  readonly bytes: number;
  readonly crc32: number;
  /** The backup holds no write from later than this long after the time in its name. */
  readonly delayMs: number;
  /** The --keep that the backup was taken with, if any. */
  readonly keepMs?: number | undefined;
}

export function writeReceipt(place: Place, name: string, receipt: Receipt): Promise<void> {
  return place.write(name + RECEIPT, Readable.from([Buffer.from(`${JSON.stringify(receipt)}\n`)]));
}

export async function readReceipt(place: Place, name: string): Promise<Receipt | 'missing' | 'damaged'> {
  const reader = new ByteReader(place.read(name + RECEIPT));
  try {
    const parsed: unknown = JSON.parse((await reader.take(RECEIPT_BYTES_MAX)).toString());
    return isReceipt(parsed) ? parsed : 'damaged';
  } catch (error) {
    if (error instanceof MissingFile) return 'missing';
    if (error instanceof SyntaxError) return 'damaged';
    throw error;
  } finally {
    await reader.close();
  }
}

function isReceipt(value: unknown): value is Receipt {
  const { bytes, crc32, delayMs, keepMs = 0 } = Object(value) as Record<string, unknown>;
  return [bytes, crc32, delayMs, keepMs].every((field) => typeof field === 'number' && field >= 0);
}
