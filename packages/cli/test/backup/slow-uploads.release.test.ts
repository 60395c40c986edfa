/** HTTPS uploads tell a slow link from a silent store. */
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import path from 'node:path';
import { Readable } from 'node:stream';
import timers from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createAuthority, issueCertificate } from '@kvorum/security';
import { MockS3 } from '@kvorum/test-support/cli/mock-s3';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { S3Place } from '../../src/backup/s3/s3-place.ts';

const MEBIBYTE = 2 ** 20;

function write(s3: MockS3, name: string, length: number, timeoutMs: number): Promise<void> {
  const bucket = new S3Place('s3://bucket/path', s3.env, { signal: new AbortController().signal, timeoutMs });
  return bucket.write(name, Readable.from([Buffer.alloc(length)]));
}

async function startSecureStore(): Promise<MockS3> {
  const authority = await createAuthority();
  const s3 = await MockS3.start(await issueCertificate(authority, { names: ['127.0.0.1'] }));
  s3.env.AWS_CA_BUNDLE = path.join(temporaryDirectory(), 'ca.pem');
  writeFileSync(s3.env.AWS_CA_BUNDLE, authority.cert);
  return s3;
}

/** Reads at 4 MiB/s, so that the system's buffers alone hold about a second of the body. */
async function receiveSlowly(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let dueMs = performance.now();
  for await (const chunk of request) {
    chunks.push(chunk);
    dueMs += (1000 * chunk.length) / (4 * MEBIBYTE);
    if (dueMs > performance.now()) await timers.setTimeout(dueMs - performance.now());
  }
  return Buffer.concat(chunks);
}

test('an upload may take many times the timeout while it progresses', { timeout: 60_000 }, async () => {
  const s3 = await startSecureStore();
  s3.receive = receiveSlowly;
  await write(s3, 'slow', 20 * MEBIBYTE, 250);
  expect(s3.objects.get('path/slow')).toHaveLength(20 * MEBIBYTE);
});

test('an upload times out if the store stops reading, or does not reply', async () => {
  const s3 = await startSecureStore();
  s3.fault = () => true;
  await expect(write(s3, 'unanswered', 100_000, 5)).rejects.toThrow('no answer');
  s3.receive = () => new Promise(() => undefined);
  await expect(write(s3, 'unread', 12 * MEBIBYTE, 5)).rejects.toThrow('no answer');
});
