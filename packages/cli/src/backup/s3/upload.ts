/** Uploads a stream of unknown length through two reused buffers. An upload that fails is aborted. */
import { KvorumError } from '@kvorum/common';
import { ByteReader } from '../byte-reader.ts';
import { ReadAhead } from './read-ahead.ts';
import type { S3Client } from './s3-client.ts';
import { escapeXml, fieldOf } from './xml.ts';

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
    if (await reader.isAtEnd()) await client.call({ method: 'PUT', name, body: first, publishes: true });
    else await uploadInParts(client, name, first, reader, readAhead);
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
  const { xml } = await client.call({ method: 'POST', name, query: { uploads: '' }, result: 'UploadId' });
  const query = { uploadId: fieldOf(xml, 'UploadId') };
  const parts: Promise<string>[] = [];
  const buffers: Buffer[] = [];
  const send = (body: Buffer): void => {
    const partNumber = String(parts.length + 1);
    const start = parts.length * PART_BYTES;
    const onProgress = (bytes: number): void => readAhead.advanceTo(start + bytes);
    const part = client
      .call({ method: 'PUT', name, query: { partNumber, ...query }, body, onProgress })
      // The reader must not wait for a part that has failed.
      .finally(() => onProgress(body.length))
      .then(({ etag }) => `<Part><PartNumber>${partNumber}</PartNumber><ETag>${escapeXml(etag)}</ETag></Part>`);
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
    const body = Buffer.from(
      `<CompleteMultipartUpload>${(await Promise.all(parts)).join('')}</CompleteMultipartUpload>`,
    );
    const headers = { 'content-type': 'application/xml' };
    await client.call({
      method: 'POST',
      name,
      query,
      headers,
      body,
      result: 'CompleteMultipartUploadResult',
      publishes: true,
    });
  } catch (error) {
    // A part that arrived after the abort could stay in the store.
    await Promise.allSettled(parts);
    // The abort is sent after Ctrl-C too. If it fails, a later backup discards the upload.
    const signal = AbortSignal.timeout(ABORT_TIMEOUT_MS);
    await client.call({ method: 'DELETE', name, query, signal }).catch(() => undefined);
    throw error;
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
