/** The sources of credentials for S3, against mocks on loopback. */
import timers from 'node:timers/promises';
import { afterEach, describe, expect, test, vi } from 'vitest';
import type { Variables } from '@kvorum/test-support/cli/mock-credentials';
import { MockCredentials, ROLE_ARN } from '@kvorum/test-support/cli/mock-credentials';
import { MockS3, refuse } from '@kvorum/test-support/cli/mock-s3';
import { Bucket } from '../../src/backup/s3/bucket.ts';

const MINUTE = 60_000;
const ROLE = `role_arn = ${ROLE_ARN}`;
const keyLines = (id: string) => [`aws_access_key_id = ${id}`, 'aws_secret_access_key = secret-key'];

afterEach(() => vi.restoreAllMocks());

async function setUp() {
  vi.spyOn(timers, 'setTimeout').mockResolvedValue();
  const s3 = await MockS3.start();
  const aws = await MockCredentials.start(s3);
  const stop = new AbortController();
  /** Returns a function that makes a request, and returns its access key. */
  function open(variables: Variables, { allowsInstanceRole = false, timeoutMs = 5000 } = {}) {
    const patience = { signal: stop.signal, timeoutMs };
    const bucket = new Bucket('s3://bucket/path', aws.useInProcess(variables), patience, allowsInstanceRole);
    return () => bucket.list().then(() => s3.signers.at(-1));
  }
  return { s3, aws, stop, open, services: () => aws.requests.map(({ service }) => service) };
}

function pass(durationMs: number): void {
  const nowMs = Date.now();
  vi.spyOn(Date, 'now').mockReturnValue(nowMs + durationMs);
}

const SOURCES: [string, (aws: MockCredentials) => Variables][] = [
  ['AssumeRoleWithWebIdentity', (aws) => aws.webIdentity()],
  ['container', (aws) => aws.container()],
  ['AssumeRole', (aws) => aws.profile(ROLE, 'source_profile = keys', '[profile keys]', ...keyLines('base'))],
  ['metadata', () => ({})],
];

describe.each(SOURCES)('the credentials from %s', (service, variablesOf) => {
  test('are shared, renewed before they expire, and outlast an outage of their source', async () => {
    const { aws, open } = await setUp();
    const signer = open(variablesOf(aws), { allowsInstanceRole: true });
    expect([...(await Promise.all([signer(), signer()])), await signer()]).toEqual(Array(3).fill(`${service}-1`));
    pass(57 * MINUTE);
    expect(await signer()).toBe(`${service}-2`);
    aws.fault = (response) => refuse(response, 503, 'ServiceUnavailable');
    pass(57 * MINUTE);
    expect(await signer()).toBe(`${service}-2`);
    pass(4 * MINUTE);
    await expect(signer()).rejects.toMatchObject({ code: 'unavailable', message: expect.stringContaining('503') });
    aws.fault = undefined;
    expect(await signer()).toBe(`${service}-3`);
  });

  test('are not replaced by others, and not quoted, if their source refuses or garbles them', async () => {
    const { s3, aws, open, services } = await setUp();
    const signer = open(variablesOf(aws), { allowsInstanceRole: true });
    for (const [status, body] of [
      [403, '<ErrorResponse><Error><Code>AccessDenied</Code><Message>secret-token</Message></Error></ErrorResponse>'],
      [200, 'secret-key'],
    ] as const) {
      aws.fault = (response) => response.writeHead(status).end(body);
      await expect(signer()).rejects.toMatchObject({
        code: 'forbidden',
        message: expect.not.stringContaining('secret'),
      });
    }
    expect([new Set(services()), s3.signers]).toEqual([new Set([service]), []]);
  });
});

test('static keys win, and then a profile, a web identity and a container', async () => {
  const { aws, open } = await setUp();
  const keys = { AWS_ACCESS_KEY_ID: 'static', AWS_SECRET_ACCESS_KEY: 'secret-key' };
  const sources = [keys, aws.profile(...keyLines('profile')), aws.webIdentity(), aws.container()];
  const signers = [];
  for (const first of sources.keys())
    signers.push(await open(Object.assign({}, ...sources.slice(first)), { allowsInstanceRole: true })());
  expect(signers).toEqual(['static', 'profile', 'AssumeRoleWithWebIdentity-1', 'container-2']);
  expect(aws.requests.map(({ token }) => token)).toEqual(['secret-web-token', 'secret-container-token']);
});

test('neither the default profile nor another source stands in for missing variables', async () => {
  const { aws, open, services } = await setUp();
  aws.file('.aws/credentials', ['[default]', ...keyLines('default')].join('\n'));
  expect(() => open({ AWS_PROFILE: '' })).toThrow('S3 needs');
  expect(() => open({ AWS_ACCESS_KEY_ID: 'static', ...aws.container() })).toThrow('only one of them');
  await expect(open({ ...aws.webIdentity(), AWS_ROLE_ARN: '' })()).rejects.toThrow('AWS_ROLE_ARN');
  await expect(open({ AWS_PROFILE: 'absent', ...aws.container() })()).rejects.toMatchObject({ code: 'forbidden' });
  expect(services()).toEqual([]);
});

test.each([
  ['directly', [ROLE]],
  ['through another profile', [ROLE, 'source_profile = machine', '[profile machine]']],
])('a profile reaches instance metadata %s only with the flag', async (_, lines) => {
  const { aws, open, services } = await setUp();
  const variables = aws.profile(...lines, 'credential_source = Ec2InstanceMetadata');
  await expect(open(variables)()).rejects.toThrow('--instance-role');
  expect(services()).toEqual([]);
  expect(await open(variables, { allowsInstanceRole: true })()).toBe('AssumeRole-2');
});

test('the defaults mode "auto" does not ask instance metadata for the region', async () => {
  const { aws, open, services } = await setUp();
  const webIdentity = aws.webIdentity();
  const web = [ROLE, `web_identity_token_file = ${webIdentity.AWS_WEB_IDENTITY_TOKEN_FILE}`];
  for (const variables of [webIdentity, aws.profile(ROLE, 'source_profile = web', '[profile web]', ...web)])
    await open({ ...variables, AWS_DEFAULTS_MODE: 'auto' })();
  expect(services()).toEqual(['AssumeRoleWithWebIdentity', 'AssumeRoleWithWebIdentity', 'AssumeRole']);
});

test('a renewal reads the rotated token', async () => {
  const { aws, open } = await setUp();
  const signer = open(aws.webIdentity());
  await signer();
  aws.file('web-token', 'rotated');
  pass(60 * MINUTE);
  await signer();
  expect(aws.requests.at(-1)!.token).toBe('rotated');
});

test('a profile is read again when the store refuses its keys', async () => {
  const { s3, aws, open } = await setUp();
  const signer = open(aws.profile(...keyLines('first')));
  s3.fault = (_, response) => s3.signers.at(-1) === 'first' && refuse(response, 400, 'ExpiredToken', 'got secret-key');
  await expect(signer()).rejects.toThrow('got ***; check the credentials of AWS_PROFILE');
  aws.profile(...keyLines('second'));
  expect(await signer()).toBe('second');
});

test('a message quotes neither a credential_process nor a misplaced token', async () => {
  const { aws, open } = await setUp();
  await expect(open(aws.profile('credential_process = echo secret-key >&2 && exit 1'))()).rejects.toThrow(
    /AWS_PROFILE: the credential_process failed; check their configuration$/,
  );
  await expect(open({ ...aws.webIdentity(), AWS_WEB_IDENTITY_TOKEN_FILE: 'secret-token' })()).rejects.toThrow(
    /TOKEN_FILE: cannot read the token file: there is no such file or directory; check their configuration$/,
  );
});

test('a source that falls silent times out, and the wait can be cancelled', async () => {
  const { aws, stop, open } = await setUp();
  aws.fault = (response) => response.write('{');
  await expect(open(aws.container(), { timeoutMs: 10 })()).rejects.toMatchObject({ code: 'unavailable' });
  aws.fault = () => (stop.abort(), true);
  await expect(open(aws.webIdentity())()).rejects.toMatchObject({ code: 'cancelled' });
});
