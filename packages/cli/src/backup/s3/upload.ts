/**
 * Uploads a stream of unknown length through two reused buffers. An upload that fails is aborted.
 *
 * The SDK's uploader would replace only the loop. It reads no input while it waits for a part, which ends the snapshot
 * on a slow link, and it cannot send the MD5 of each part. So each of its requests would need a wrapper.
 */
import crypto from 'node:crypto';
import * as sdk from '@aws-sdk/client-s3';
import { KvorumError } from '@kvorum/common';
import { ByteReader } from '../byte-reader.ts';
import { ReadAhead } from './read-ahead.ts';
import type { S3Client } from './s3-client.ts';

/** Cloudflare R2 requires that all parts but the last have the same size. */
const PART_BYTES = 24 * 1024 * 1024;
/** The limit of S3. */
const PARTS_MAX = 10_000;
const BUFFERS = 2;
const ABORT_TIMEOUT_MS = 3000;

export async function upload(client: S3Client, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const readAhead = new ReadAhead(PART_BYTES);
  const reader = new ByteReader(readAhead.pace(chunks));
  try {
    const first = await reader.fill(Buffer.allocUnsafe(PART_BYTES));
    if (!(await reader.isAtEnd())) return await uploadInParts(client, name, first, reader, readAhead);
    const put = new sdk.PutObjectCommand({ ...client.objectOf(name), ...withChecksum(first) });
    await client.call(put, { verb: 'write', name, publishes: true });
  } finally {
    await reader.close();
  }
}

async function uploadInParts(
  client: S3Client,
  name: string,
  first: Buffer,
  reader: ByteReader,
  readAhead: ReadAhead,
): Promise<void> {
  const object = client.objectOf(name);
  const create = new sdk.CreateMultipartUploadCommand({ ...object, ...(!hasMd5() && { ChecksumAlgorithm: 'SHA256' }) });
  const { UploadId } = await client.call(create, { verb: 'write', name, result: 'UploadId' });
  const parts: Promise<sdk.CompletedPart>[] = [];
  const buffers: Buffer[] = [];
  const send = (body: Buffer): void => {
    const PartNumber = parts.length + 1;
    const start = parts.length * PART_BYTES;
    const onProgress = (bytes: number): void => readAhead.advanceTo(start + bytes);
    const input = { ...object, UploadId, PartNumber, ...withChecksum(body) };
    const part = client
      .call(new sdk.UploadPartCommand(input), { verb: 'write', name, onProgress })
      // The reader must not wait for a part that has failed.
      .finally(() => onProgress(body.length))
      .then(({ ETag }) => ({ PartNumber, ETag, ChecksumSHA256: input.ChecksumSHA256 }));
    // A failure surfaces when the part's buffer is needed again, or at the end.
    part.catch(() => undefined);
    buffers[parts.length % BUFFERS] = body;
    parts.push(part);
  };
  try {
    send(first);
    while (!(await reader.isAtEnd())) {
      if (parts.length === PARTS_MAX) throw tooLarge();
      await parts.at(-BUFFERS);
      send(await reader.fill(buffers[parts.length % BUFFERS] ?? Buffer.allocUnsafe(PART_BYTES)));
    }
    const MultipartUpload = { Parts: await Promise.all(parts) };
    const complete = new sdk.CompleteMultipartUploadCommand({ ...object, UploadId, MultipartUpload });
    await client.call(complete, { verb: 'write', name, result: 'CompleteMultipartUploadResult', publishes: true });
  } catch (error) {
    // A part that arrived after the abort could stay in the store.
    await Promise.allSettled(parts);
    // The abort is sent after Ctrl-C too. If it fails, a later backup discards the upload.
    const signal = AbortSignal.timeout(ABORT_TIMEOUT_MS);
    const abort = new sdk.AbortMultipartUploadCommand({ ...object, UploadId });
    await client.call(abort, { verb: 'delete', name, signal }).catch(() => undefined);
    throw error;
  }
}

/** Buckets with Object Lock require a checksum. Only MD5 is known to all stores. */
function withChecksum(Body: Buffer): { Body: Buffer; ContentMD5?: string; ChecksumSHA256?: string } {
  const digest = (algorithm: string): string => crypto.createHash(algorithm).update(Body).digest('base64');
  return hasMd5() ? { Body, ContentMD5: digest('md5') } : { Body, ChecksumSHA256: digest('sha256') };
}

/** OpenSSL has no MD5 in FIPS mode. */
function hasMd5(): boolean {
  try {
    crypto.createHash('md5');
    return true;
  } catch {
    return false;
  }
}

function tooLarge(): KvorumError {
  const gibibytes = Math.floor((PARTS_MAX * PART_BYTES) / 2 ** 30);
  return new KvorumError(
    'bad-request',
    `the backup is larger than ${gibibytes} GiB, which fill the ${PARTS_MAX} parts of an S3 upload; ` +
      'use a folder, or pipe "backup -" to another program',
  );
}
