/** Uploads a stream of unknown length through a few reused buffers. An upload that fails is aborted. */
import { ByteReader } from '../byte-reader.ts';
import type { S3Client } from './s3-client.ts';
import { escapeXml, fieldOf } from './xml.ts';

const PART_BYTES = 8 * 1024 * 1024;
/** S3 allows 10,000 parts, so the parts grow by `PART_BYTES` after each run of this many. */
const PARTS_PER_SIZE = 2000;
const BUFFERS = 3;
const ABORT_TIMEOUT_MS = 3000;

export async function upload(client: S3Client, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const reader = new ByteReader(chunks);
  try {
    const first = await reader.fill(Buffer.allocUnsafe(PART_BYTES));
    if (await reader.isAtEnd()) await client.call({ method: 'PUT', name, body: first, publishes: true });
    else await uploadInParts(client, name, first, reader);
  } finally {
    await reader.close();
  }
}

async function uploadInParts(client: S3Client, name: string, first: Buffer, reader: ByteReader): Promise<void> {
  const { xml } = await client.call({ method: 'POST', name, query: { uploads: '' }, result: 'UploadId' });
  const query = { uploadId: fieldOf(xml, 'UploadId') };
  const parts: Promise<string>[] = [];
  const buffers: Buffer[] = [];
  const send = (body: Buffer): void => {
    const partNumber = String(parts.length + 1);
    const part = client
      .call({ method: 'PUT', name, query: { partNumber, ...query }, body })
      .then(({ etag }) => `<Part><PartNumber>${partNumber}</PartNumber><ETag>${escapeXml(etag)}</ETag></Part>`);
    // A failure surfaces when the part's buffer is needed again, or at the end.
    part.catch(() => undefined);
    buffers[parts.length % BUFFERS] = body;
    parts.push(part);
  };
  try {
    send(first);
    while (!(await reader.isAtEnd())) {
      await parts.at(-BUFFERS);
      const free = buffers[parts.length % BUFFERS];
      const bytes = PART_BYTES * (1 + Math.floor(parts.length / PARTS_PER_SIZE));
      send(await reader.fill(free?.length === bytes ? free : Buffer.allocUnsafe(bytes)));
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
