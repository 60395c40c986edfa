/** Uploads to S3: the size of parts and stores that differ from Amazon's. */
import crypto from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import timers from 'node:timers/promises';
import { AbortMultipartUploadCommand, UploadPartCommand } from '@aws-sdk/client-s3';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { MockS3, refuse } from '@kvorum/test-support/cli/mock-s3';
import { until } from '@kvorum/test-support/until';
import { ByteReader } from '../../src/backup/byte-reader.ts';
import { newName } from '../../src/backup/names.ts';
import { S3Place } from '../../src/backup/s3/s3-place.ts';
import { ReadAhead } from '../../src/backup/s3/read-ahead.ts';
import { upload } from '../../src/backup/s3/upload.ts';

const MEBIBYTE = 2 ** 20;

afterEach(() => vi.restoreAllMocks());

const bucketOf = (s3: MockS3) =>
  new S3Place('s3://bucket/path', s3.env, { signal: new AbortController().signal, timeoutMs: 5000 });
const zeros = (length: number) => Readable.from([Buffer.alloc(length)]);
const objectOf = (Key: string) => ({ Bucket: 'bucket', Key });

describe('the parts of an upload', () => {
  /** Each byte of the source fills a whole part, since copying hundreds of gibibytes would take minutes. */
  function uploadParts(count: number) {
    vi.spyOn(ByteReader.prototype, 'fill').mockImplementation(async function (this: ByteReader, target) {
      await this.take(1);
      return target;
    });
    vi.spyOn(crypto.Hash.prototype, 'update').mockReturnThis();
    const commands = [];
    const call = async (command) => {
      commands.push(command);
      return { UploadId: '1' };
    };
    const parts = () =>
      commands.filter((command) => command instanceof UploadPartCommand).map(({ input }) => input.Body);
    return { done: upload({ call, objectOf }, 'large', zeros(count)), commands, parts };
  }

  test('are equal, hold 234 GiB, and reuse two buffers', async () => {
    const { done, parts } = uploadParts(10_000);
    await done;
    expect([...new Set(parts())].map(({ length }) => length)).toEqual([24 * MEBIBYTE, 24 * MEBIBYTE]);
    expect(parts().reduce((sum, { length }) => sum + length, 0)).toBeGreaterThan(234 * 2 ** 30);
  });

  test('end at 10,000, where a larger backup is refused and aborted', async () => {
    const { done, commands, parts } = uploadParts(10_001);
    await expect(done).rejects.toThrow('larger than 234 GiB');
    expect([parts().length, commands.at(-1)]).toEqual([10_000, expect.any(AbortMultipartUploadCommand)]);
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
    const sending: { request; fail: (error: Error) => void }[] = [];
    const failure = new Error('the link is down');
    const call = async (command, request) => {
      if (!(command instanceof UploadPartCommand)) return {};
      if (sending.length > 0) throw failure;
      return new Promise((_, fail) => sending.push({ request, fail }));
    };
    const done = upload({ call, objectOf }, 'large', source());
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

describe('the checksum of an upload', () => {
  const sumOf = (algorithm: string) => crypto.hash(algorithm, Buffer.alloc(1), 'base64');

  /** Uploads one byte, and then an object whose last part is one byte. Returns the last request of each operation. */
  async function uploadBoth() {
    const s3 = await MockS3.start();
    const seen = {};
    let body;
    s3.receive = async (request) => (body = await buffer(request));
    s3.fault = (operation, { req }) => {
      if (body.length < MEBIBYTE) seen[operation] = { ...req.headers, body: String(body) };
    };
    for (const length of [1, 24 * MEBIBYTE + 1]) await bucketOf(s3).write('file', zeros(length));
    return seen;
  }

  test('is MD5 alone, which all stores know', async () => {
    const seen = await uploadBoth();
    const sum = { 'content-md5': sumOf('md5') };
    expect(seen).toMatchObject({ PUT: sum, 'PUT uploadId': sum });
    expect(JSON.stringify(seen)).not.toMatch(/checksum|"expect"/i);
  });

  test('is SHA-256 in FIPS mode', async () => {
    const { createHash } = crypto;
    vi.spyOn(crypto, 'createHash').mockImplementation((name) => createHash(name === 'md5' ? 'unsupported' : name));
    const sum = { 'x-amz-checksum-sha256': sumOf('sha256') };
    expect(await uploadBoth()).toMatchObject({
      PUT: sum,
      'POST uploads': { 'x-amz-checksum-algorithm': 'SHA256' },
      'PUT uploadId': sum,
      'POST uploadId': { body: expect.stringContaining(`<ChecksumSHA256>${sumOf('sha256')}<`) },
    });
  });
});

test.each([
  [200, '', 'not that of an S3 server'],
  [200, '<html><body>Welcome</body></html>', 'not that of an S3 server'],
  [200, ' <Error><Code>InternalError</Code></Error>\n', ': HTTP 200, InternalError$'],
  [502, '<html><hr>Bad Gateway</html>', ': HTTP 502$'],
  [404, '', ': HTTP 404; check AWS_ENDPOINT_URL'],
  [400, '<Error><Code>Malformed</Code><Region>eu-west-1</Region></Error>', 'Malformed; set AWS_REGION=eu-west-1'],
  [200, `<ListBucketResult>${' '.repeat(8 * MEBIBYTE)}`, 'the reply is too long'],
])('reply %# with status %i is not taken for a listing', async (status, body, message) => {
  vi.spyOn(timers, 'setTimeout').mockResolvedValue();
  const s3 = await MockS3.start();
  s3.fault = (_, response) => response.writeHead(status).end(body);
  await expect(bucketOf(s3).list()).rejects.toThrow(new RegExp(message));
});

test('a download needs no valid date', async () => {
  const s3 = await MockS3.start();
  s3.fault = (_, response) => response.writeHead(200, { 'last-modified': 'today' }).end('text');
  expect(String(await buffer(bucketOf(s3).read('file')))).toBe('text');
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
