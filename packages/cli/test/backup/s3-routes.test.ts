/** The URL of a bucket and the proxy for it. Nothing here opens a connection. */
import { ListObjectsV2Command } from '@aws-sdk/client-s3';
import { expect, test } from 'vitest';
import { serverOf } from '../../src/backup/s3/http.ts';
import { proxyFor } from '../../src/backup/s3/proxy-rules.ts';
import { sdkClientOf } from '../../src/backup/s3/sdk-config.ts';
import { readS3Settings } from '../../src/backup/s3/settings.ts';

const FIPS = { AWS_USE_FIPS_ENDPOINT: 'true' };
const DUAL_STACK = { AWS_USE_DUALSTACK_ENDPOINT: 'TRUE' };
const ENDPOINT = { AWS_ENDPOINT_URL: 'http://store.test:9000/' };

/** Returns the URL of a listing. The handler replaces the SDK's transport, and sends nothing. */
async function urlOf(Bucket, env) {
  let url;
  const handle = async (request) => {
    url = serverOf(request).origin + request.path.replace(/\/$/, '');
    return { response: { statusCode: 200, headers: {} } };
  };
  const config = { credentials: { accessKeyId: 'id', secretAccessKey: 'secret' }, requestHandler: { handle } };
  await sdkClientOf(readS3Settings(`s3://${Bucket}/path`, env), config).send(new ListObjectsV2Command({ Bucket }));
  return url;
}

test.each([
  ['eu-north-1', 'amazonaws.com'],
  ['cn-northwest-1', 'amazonaws.com.cn'],
  ['us-gov-west-1', 'amazonaws.com'],
  ['us-iso-east-1', 'c2s.ic.gov'],
  ['us-isob-east-1', 'sc2s.sgov.gov'],
  ['eu-isoe-west-1', 'cloud.adc-e.uk'],
  ['us-isof-south-1', 'csp.hci.ic.gov'],
  ['eusc-de-east-1', 'amazonaws.eu'],
])('a bucket in %s is under %s', async (AWS_REGION, domain) => {
  expect(await urlOf('data', { AWS_REGION })).toBe(`https://data.s3.${AWS_REGION}.${domain}`);
});

test.each([
  ['data', FIPS, 'https://data.s3-fips.us-east-1.amazonaws.com'],
  ['data', DUAL_STACK, 'https://data.s3.dualstack.us-east-1.amazonaws.com'],
  ['data', { ...FIPS, ...DUAL_STACK }, 'https://data.s3-fips.dualstack.us-east-1.amazonaws.com'],
  ['my.data', {}, 'https://s3.us-east-1.amazonaws.com/my.data'],
  ['Old_Data', {}, 'https://s3.us-east-1.amazonaws.com/Old_Data'],
  ['data-', {}, 'https://s3.us-east-1.amazonaws.com/data-'],
  ['data', { ...ENDPOINT, ...FIPS, ...DUAL_STACK }, 'http://store.test:9000/data'],
  ['data', { ...ENDPOINT, AWS_REGION: 'My_site' }, 'http://store.test:9000/data'],
  ['data', { AWS_ENDPOINT_URL: 'HTTP://[2001:db8::1]:9000' }, 'http://[2001:db8::1]:9000/data'],
  ['data', { AWS_ENDPOINT_URL: 'https://own.test:443/s3/' }, 'https://own.test/s3/data'],
  ['data', { ...ENDPOINT, AWS_ENDPOINT_URL_S3: 'https://own.test/s3' }, 'https://own.test/s3/data'],
  ['data', { ...ENDPOINT, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' }, 'https://data.s3.us-east-1.amazonaws.com'],
])('the bucket %s with %j is at %s', async (bucket, env, url) => {
  expect(await urlOf(bucket, env)).toBe(url);
});

test.each([
  ['data--use1-az4--x-s3', {}, 'use a general purpose bucket'],
  ['data', { ...FIPS, AWS_REGION: 'cn-north-1' }, 'no FIPS endpoints in China'],
  ['data', { AWS_USE_FIPS_ENDPOINT: 'yes' }, 'AWS_USE_FIPS_ENDPOINT must be true or false'],
])('the bucket %s with %j is refused', async (bucket, env, message) => {
  await expect(urlOf(bucket, env)).rejects.toThrow(message);
});

const proxyOf = (url, env) => proxyFor(new URL(url), env)?.href;
const PROXIES = { HTTP_PROXY: 'plain.test:3128', HTTPS_PROXY: 'https://secure.test' };

test('the scheme chooses the variable, and its lower-case name takes precedence', () => {
  expect(proxyOf('http://s3.test', PROXIES)).toBe('http://plain.test:3128/');
  expect(proxyOf('https://s3.test', PROXIES)).toBe('https://secure.test/');
  expect(proxyOf('https://s3.test', { ...PROXIES, https_proxy: 'lower.test' })).toBe('http://lower.test/');
  expect(proxyOf('https://s3.test', { ...PROXIES, https_proxy: '' })).toBeUndefined();
  expect(proxyOf('https://s3.test', { HTTP_PROXY: 'plain.test' })).toBeUndefined();
});

test.each(['localhost', 'bucket.localhost', '127.0.0.2', '[::1]', '169.254.1.1', '[fe80::1]'])(
  '%s is never behind a proxy',
  (host) => expect(proxyOf(`http://${host}:9000`, PROXIES)).toBeUndefined(),
);

test.each([
  ['*', 'a.s3.test', true],
  ['other.test, S3.test', 'a.s3.test', true],
  ['.s3.test', 's3.test', true],
  ['*.s3.test', 'a.s3.test', true],
  ['3.test', 's3.test', false],
  ['s3.test:443', 's3.test', true],
  ['s3.test:443', 's3.test:9000', false],
  ['192.0.2.1:9000', '192.0.2.1:9000', true],
  ['192.0.2.0/24', '192.0.2.7', true],
  ['192.0.2.0/30,2.7,192.0.2.0/99,192.0.2.0/', '192.0.2.7', false],
  ['2001:db8::443', '[2001:db8::443]', true],
  ['[2001:db8::1]:9000', '[2001:db8::1]:9000', true],
  [',', 's3.test.', false],
])('NO_PROXY=%s exempts %s: %s', (NO_PROXY, host, isDirect) => {
  expect(proxyOf(`https://${host}`, { ...PROXIES, NO_PROXY }) === undefined).toBe(isDirect);
});

test('a user and a password may be percent-encoded', () => {
  const HTTPS_PROXY = 'http://office%5Cuser:a%23%25@proxy.test/';
  expect(proxyOf('https://s3.test', { HTTPS_PROXY })).toBe(HTTPS_PROXY);
});

test.each([
  'socks5://user:secret@proxy.test',
  'http://user:secret/@proxy.test',
  'http://user:a@secret#@proxy.test',
  'http://user:12?secret@proxy.test',
  'http://office\\user:secret@proxy.test',
  'http://user:secret%@proxy.test',
])('%s is refused', (HTTPS_PROXY) => {
  expect(() => proxyOf('https://s3.test', { HTTPS_PROXY })).toThrow(/^(?!.*secret).*HTTPS_PROXY must be a URL/);
});
