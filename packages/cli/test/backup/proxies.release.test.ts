/** S3 and STS behind a proxy, against mocks on loopback. Only the proxy knows the names under "test". */
import { once } from 'node:events';
import http from 'node:http';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import timers from 'node:timers/promises';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createAuthority, issueCertificate } from '@kvorum/security';
import { MockCredentials, ROLE_ARN } from '@kvorum/test-support/cli/mock-credentials';
import { MockProxy } from '@kvorum/test-support/cli/mock-proxy';
import { MockS3, refuse } from '@kvorum/test-support/cli/mock-s3';
import { S3Place } from '../../src/backup/s3/s3-place.ts';

const KEYS = { AWS_ACCESS_KEY_ID: 'static', AWS_SECRET_ACCESS_KEY: 'secret-key' };
const authority = await createAuthority();
const certificate = await issueCertificate(authority, { names: ['s3.test'] });

afterEach(() => vi.restoreAllMocks());

async function setUp(scheme = 'http') {
  vi.spyOn(timers, 'setTimeout').mockResolvedValue();
  const s3 = await MockS3.start(scheme === 'https' ? certificate : undefined);
  const aws = await MockCredentials.start(s3);
  const proxy = await MockProxy.start();
  const stop = new AbortController();
  const proxyUrl = proxy.url.replace('//', '//ada:secret%40@');
  const env = {
    AWS_ENDPOINT_URL_S3: s3.env.AWS_ENDPOINT_URL.replace('127.0.0.1', 's3.test'),
    AWS_ENDPOINT_URL_STS: aws.url.replace('http://127.0.0.1', `${scheme}://sts.test`),
    AWS_CA_BUNDLE: aws.file('ca.pem', authority.cert),
    HTTP_PROXY: proxyUrl,
    HTTPS_PROXY: proxyUrl,
  };
  const open = (variables, timeoutMs = 60_000) =>
    S3Place.open(
      's3://bucket/path',
      aws.useInProcess({ ...env, ...variables }),
      { signal: stop.signal, timeoutMs },
      true,
    );
  return { s3, aws, proxy, stop, open };
}

describe.each(['http', 'https'])('over %s', (scheme) => {
  test('an object of two parts is written and read through the proxy', async () => {
    const { proxy, open } = await setUp(scheme);
    const bucket = await open(KEYS);
    const content = Buffer.alloc(25 * 2 ** 20, 'text');
    await bucket.write('a b', Readable.from([content]));
    expect(content.equals(await buffer(bucket.read('a b')))).toBe(true);
    expect(proxy.requests).toHaveLength(5);
    expect(proxy.login).toBe('ada:secret@');
  });

  test('a refused login names the variable, and is not repeated', async () => {
    const { proxy, open } = await setUp(scheme);
    proxy.refuse(407);
    await expect((await open(KEYS)).write('a', Readable.from([Buffer.alloc(100)]))).rejects.toMatchObject({
      code: 'forbidden',
      message: expect.stringMatching(`HTTP 407; check the user and password in ${scheme.toUpperCase()}_PROXY$`),
    });
    expect(proxy.requests).toHaveLength(1);
  });

  test('a silent proxy is named, without its password', async () => {
    const { proxy, open } = await setUp(scheme);
    proxy.fault = () => true;
    await expect((await open(KEYS, 20)).list()).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(`through the proxy ${new URL(proxy.url).host}: `),
    });
  });

  test.each(['S3', 'STS'])('cancelling a request to %s closes the connection to a silent proxy', async (service) => {
    const { aws, proxy, stop, open } = await setUp(scheme);
    let ended;
    proxy.fault = (socket) => {
      ended = once(socket.resume(), 'end');
      stop.abort();
      return true;
    };
    const bucket = await open(service === 'S3' ? KEYS : aws.webIdentity(), 600_000);
    await expect(bucket.list()).rejects.toMatchObject({ code: 'cancelled' });
    await ended;
  });
});

test.each([
  [403, 'forbidden', 1],
  [502, 'unavailable', 4],
])('a tunnel that is refused with %i is blamed on the proxy', async (status, code, attempts) => {
  const { aws, proxy, open } = await setUp('https');
  proxy.refuse(status);
  for (const [variables, host] of [
    [KEYS, 's3.test'],
    [aws.webIdentity(), 'sts.test'],
  ]) {
    const message = expect.stringMatching(`the proxy .* refuses a connection to ${host}:\\d+: HTTP ${status}`);
    await expect((await open(variables)).list()).rejects.toMatchObject({ code, message });
    expect(proxy.requests.splice(0)).toEqual(Array(attempts).fill(`CONNECT ${host}`));
  }
});

test('the certificate is verified through the tunnel', async () => {
  const { aws, open } = await setUp('https');
  await expect((await open({ ...KEYS, AWS_CA_BUNDLE: '' })).list()).rejects.toThrow('name a private CA');
  await expect(open({ ...KEYS, AWS_CA_BUNDLE: aws.file('empty', '') })).rejects.toThrow('no certificate');
  const profile = aws.profile(
    'aws_access_key_id = a',
    'aws_secret_access_key = b',
    `ca_bundle = ${aws.file('own.pem', authority.cert)}`,
  );
  expect(await (await open({ ...profile, AWS_CA_BUNDLE: '' })).list()).toEqual([]);
});

test('STS is behind the proxy, but no credential endpoint or server on loopback is', async () => {
  const { s3, aws, proxy, open } = await setUp();
  const original = http.globalAgent;
  const replaced = Object.assign(new http.Agent(), { addRequest: vi.fn(() => expect.unreachable()) });
  http.globalAgent = replaced;
  onTestFinished(() => void (http.globalAgent = original));
  const instanceProfile = aws.profile(`role_arn = ${ROLE_ARN}`, 'credential_source = Ec2InstanceMetadata');
  const direct = { AWS_ENDPOINT_URL_S3: s3.env.AWS_ENDPOINT_URL, AWS_USE_FIPS_ENDPOINT: 'true' };
  for (const source of [aws.container(), {}, instanceProfile]) await (await open({ ...source, ...direct })).list();
  expect(s3.signers).toEqual(['container-1', 'metadata-2', 'AssumeRole-4']);
  expect(proxy.requests).toEqual(['POST sts.test']);
  expect(replaced.addRequest).not.toHaveBeenCalled();
  expect(http.globalAgent).toBe(replaced);
});

test('a store that refuses the bucket in the path gets it in the host name', async () => {
  const { s3, proxy, open } = await setUp();
  s3.fault = (_, response) =>
    response.req.url.startsWith('/bucket') && refuse(response, 403, 'PathStyleDomainForbidden');
  const bucket = await open(KEYS);
  await bucket.list();
  await bucket.list();
  expect(proxy.requests).toEqual(['GET s3.test', 'GET bucket.s3.test', 'GET bucket.s3.test']);
  s3.fault = (_, response) => refuse(response, 403, 'PathStyleDomainForbidden');
  await expect(bucket.list()).rejects.toThrow('PathStyleDomainForbidden');
});
