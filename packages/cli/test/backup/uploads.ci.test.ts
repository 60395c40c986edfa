/** Uploads to S3: the size of parts and stores that differ from Amazon's. */
import { Readable } from 'node:stream';
import timers from 'node:timers/promises';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { MockS3, refuse } from '@kvorum/test-support/cli/mock-s3';
import { until } from '@kvorum/test-support/until';
import { ByteReader } from '../../src/backup/byte-reader.ts';
import { newName } from '../../src/backup/names.ts';
import { Bucket } from '../../src/backup/s3/bucket.ts';
import { ReadAhead } from '../../src/backup/s3/read-ahead.ts';
import type { S3Client, S3Request } from '../../src/backup/s3/s3-client.ts';
import { upload } from '../../src/backup/s3/upload.ts';
import { parseReply } from '../../src/backup/s3/xml.ts';

const MEBIBYTE = 2 ** 20;

afterEach(() => vi.restoreAllMocks());

const bucketOf = (s3: MockS3) =>
  new Bucket('s3://bucket/path', s3.env, { signal: new AbortController().signal, timeoutMs: 5000 });
const zeros = (length: number) => Readable.from([Buffer.alloc(length)]);

describe('the parts of an upload', () => {
  /** Each byte of the source fills a whole part, since copying hundreds of gibibytes would take minutes. */
  function uploadParts(count: number) {
    vi.spyOn(ByteReader.prototype, 'fill').mockImplementation(async function (this: ByteReader, target) {
      await this.take(1);
      return target;
    });
    const requests: S3Request[] = [];
    const xml = parseReply('<UploadId>1</UploadId>');
    const call = (request: S3Request) => {
      requests.push(request);
      return Promise.resolve({ xml, etag: '' });
    };
    const parts = () => requests.filter(({ method }) => method === 'PUT').map(({ body }) => body!);
    return { done: upload({ call } as S3Client, 'large', zeros(count)), requests, parts };
  }

  test('are equal, hold 234 GiB, and reuse two buffers', async () => {
    const { done, parts } = uploadParts(10_000);
    await done;
    expect([...new Set(parts())].map(({ length }) => length)).toEqual([24 * MEBIBYTE, 24 * MEBIBYTE]);
    expect(parts().reduce((sum, { length }) => sum + length, 0)).toBeGreaterThan(234 * 2 ** 30);
  });

  test('end at 10,000, where a larger backup is refused and aborted', async () => {
    const { done, requests, parts } = uploadParts(10_001);
    await expect(done).rejects.toThrow('larger than 234 GiB');
    expect([parts().length, requests.at(-1)!.method]).toEqual([10_000, 'DELETE']);
  });

  test('are read in step with the sending, so that the snapshot is never idle for a whole part', async () => {
    let mebibytes = 0;
    async function* source() {
      const chunk = Buffer.alloc(MEBIBYTE);
      for (;;) {
        mebibytes += 1;
        yield chunk;
      }
    }
    const sending: { request: S3Request; fail: (error: Error) => void }[] = [];
    const failure = new Error('the link is down');
    const call = async (request: S3Request) => {
      if (request.method !== 'PUT') return { xml: parseReply(''), etag: '' };
      if (sending.length > 0) throw failure;
      return new Promise((_, fail) => sending.push({ request, fail }));
    };
    const done = upload({ call } as S3Client, 'large', source());
    await until(() => sending.length > 0);
    for (const sent of [0, 1, 10]) {
      sending[0]!.request.onProgress!(sent * MEBIBYTE);
      await timers.setImmediate();
      expect(mebibytes).toBe(25 + sent);
    }
    sending[0]!.fail(failure);
    await expect(done).rejects.toBe(failure);
  });

  test('report their progress while they are sent', async () => {
    const s3 = await MockS3.start();
    const advanceTo = vi.spyOn(ReadAhead.prototype, 'advanceTo');
    await bucketOf(s3).write('large', zeros(25 * MEBIBYTE));
    expect(advanceTo).toHaveBeenCalledWith(MEBIBYTE);
    expect(s3.objects.get('path/large')).toHaveLength(25 * MEBIBYTE);
  });

  test('may reach a lower limit of the store, which is named as the cause', async () => {
    const s3 = await MockS3.start();
    s3.fault = (_, response, __, query) =>
      query.get('partNumber') === '2' && refuse(response, 400, 'InvalidArgument', 'Part number must be at most 1');
    await expect(bucketOf(s3).write('large', zeros(24 * MEBIBYTE + 1))).rejects.toThrow('too large for the store');
    expect(s3.uploads.size).toBe(0);
  });
});

describe('unfinished uploads', () => {
  const name = newName({ clusterId: 'ab', sequence: 1, timeMs: 0, isEncrypted: false });

  test.each([false, true])('are found only in the place (listed as by MinIO: %s)', async (listsUploadsByKey) => {
    const s3 = Object.assign(await MockS3.start(), { listsUploadsByKey });
    const foreign = [name, `else/${name}`, `path-2/${name}`, `path/below/${name}`, `path/${name}.copy`, 'path/kvorum-'];
    for (const key of [...foreign, `path/${name}`]) s3.uploads.set(key, { key, parts: [] });
    const found = await bucketOf(s3).listUnfinished();
    // The second time, the upload is gone, as when another agent was faster.
    for (const write of [...found, ...found]) await write.discard();
    expect([found.length, [...s3.uploads.keys()]]).toEqual([1, foreign]);
  });

  test('need no permission to list the whole bucket', async () => {
    const s3 = await MockS3.start();
    s3.fault = (_, response, __, query) => !query.has('prefix') && refuse(response, 403, 'AccessDenied');
    expect(await bucketOf(s3).listUnfinished()).toEqual([]);
  });
});
