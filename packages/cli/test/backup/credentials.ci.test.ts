/** The sources of credentials for S3, against mocks on loopback. */
import { once } from 'node:events';
import http from 'node:http';
import timers from 'node:timers/promises';
import { afterEach, describe, expect, test, vi } from 'vitest';
import type { Variables } from '@kvorum/test-support/cli/mock-credentials';
import { MockCredentials, ROLE_ARN } from '@kvorum/test-support/cli/mock-credentials';
import { MockS3, refuse } from '@kvorum/test-support/cli/mock-s3';
import { S3Place } from '../../src/backup/s3/s3-place.ts';
import { withProfileSettings } from '../../src/backup/s3/profile.ts';
import { readS3Settings } from '../../src/backup/s3/settings.ts';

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
    const bucket = new S3Place('s3://bucket/path', aws.useInProcess(variables), patience, allowsInstanceRole);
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

  test('leave no connection open if their source stalls midway', async () => {
    const { aws, stop, open } = await setUp();
    let closed: Promise<unknown> | undefined;
    aws.fault = (response) => {
      closed = once(response, 'close');
      response.write('{', () => stop.abort());
      return true;
    };
    const signer = open(variablesOf(aws), { allowsInstanceRole: true, timeoutMs: 10 * MINUTE });
    await expect(signer()).rejects.toMatchObject({ code: 'cancelled' });
    await closed;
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

test('a credential_process that never ends is killed with its children', async () => {
  const { aws, stop, open } = await setUp();
  const closed = new Promise((resolve) => {
    aws.fault = (response) => {
      response.on('close', resolve);
      stop.abort();
      return true;
    };
  });
  const script = aws.file('wait.cjs', `require('node:http').get('${aws.url}');`);
  const signer = open(aws.profile(`credential_process = "${process.execPath}" "${script}" && echo`));
  await expect(signer()).rejects.toMatchObject({ code: 'cancelled' });
  await closed;
});

test.each([
  ['prompts', ['credential_process = read code'], 'the credential_process failed'],
  [
    'has an empty key',
    [`credential_process = echo '{"Version":1,"AccessKeyId":"","SecretAccessKey":""}'`],
    'empty key',
  ],
  ['needs an MFA code', [ROLE, 'mfa_serial = device', 'source_profile = absent'], 'needs an MFA code'],
])('a profile that %s is refused at once', async (_, lines, cause) => {
  const { aws, open } = await setUp();
  await expect(open(aws.profile(...lines))()).rejects.toMatchObject({
    code: 'forbidden',
    message: expect.stringContaining(cause),
  });
});

test('a failing source is asked again only after half of the time that is left', async () => {
  const { aws, open } = await setUp();
  const signer = open(aws.container());
  await signer();
  aws.fault = (response) => refuse(response, 503, 'ServiceUnavailable');
  const counts = [];
  for (const minutes of [56, 0, 1, 1.5, 0]) {
    pass(minutes * MINUTE);
    await signer();
    counts.push(aws.requests.length);
  }
  expect(counts).toEqual([2, 2, 2, 3, 3]);
});

test('a revoked session is replaced, and a denial stands if the source is down', async () => {
  const { s3, aws, open } = await setUp();
  const signer = open(aws.container());
  s3.fault = (_, response) => s3.signers.at(-1) === 'container-1' && refuse(response, 403, 'AccessDenied');
  expect(await signer()).toBe('container-2');
  s3.fault = (_, response) => refuse(response, 403, 'AccessDenied');
  aws.fault = (response) => refuse(response, 503, 'ServiceUnavailable');
  await expect(signer()).rejects.toThrow('AccessDenied');
  s3.fault = undefined;
  expect(await signer()).toBe('container-2');
});

test('a profile locates the bucket, whatever supplies the keys, unless variables do', async () => {
  const { s3, aws, stop } = await setUp();
  const { HOME } = aws.useInProcess({});
  const settingsOf = async (variables: Variables) => {
    const { region, endpoints } = readS3Settings('s3://b', await withProfileSettings({ HOME, ...variables }));
    return `${region} ${endpoints.endpoint}`;
  };
  const lines = [...keyLines('profile'), 'region = eu-north-1', `endpoint_url = ${aws.url}/all`];
  const profile = aws.profile(...lines);
  expect(await settingsOf({ ...profile, AWS_REGION: '' })).toBe(`eu-north-1 ${aws.url}/all`);
  aws.profile(...lines, 'services = own', '[services own]', 's3 =', `  endpoint_url = ${aws.url}/s3`);
  expect(await settingsOf(profile)).toBe(`eu-north-1 ${aws.url}/s3`);
  const variables = { AWS_DEFAULT_REGION: 'eu-west-1', AWS_ENDPOINT_URL: aws.url };
  expect(await settingsOf({ ...profile, ...variables })).toBe(`eu-west-1 ${aws.url}`);
  const withKeys = { ...profile, AWS_ACCESS_KEY_ID: 'static', AWS_SECRET_ACCESS_KEY: 'secret-key' };
  expect(await settingsOf(withKeys)).toBe(`eu-north-1 ${aws.url}/s3`);
  const bucket = await S3Place.open('s3://b', aws.useInProcess(profile), { signal: stop.signal, timeoutMs: 5000 });
  await bucket.list();
  expect(s3.region).toBe('eu-north-1');
});

test('a profile treats a container’s endpoint as the variables alone do', async () => {
  const { aws, open } = await setUp();
  const variables = { ...aws.container(), ...aws.profile(ROLE, 'credential_source = EcsContainer') };
  expect(await open(variables)()).toMatch(/^AssumeRole/);
  aws.fault = (response) => refuse(response, 503, 'ServiceUnavailable');
  await expect(open(variables)()).rejects.toMatchObject({ code: 'unavailable' });
  const tokens = aws.requests.filter(({ service }) => service === 'container').map(({ token }) => token);
  expect(new Set(tokens)).toEqual(new Set(['secret-container-token']));
});

test('a role is assumed in spite of a wrong clock', async () => {
  const { aws, open } = await setUp();
  const date = new Date(Date.now() + 30 * MINUTE).toUTCString();
  aws.fault = (response) =>
    aws.requests.length === 1 &&
    response
      .writeHead(403, { date })
      .end('<ErrorResponse><Error><Code>SignatureDoesNotMatch</Code></Error></ErrorResponse>');
  expect(await open(aws.profile(ROLE, 'source_profile = keys', '[profile keys]', ...keyLines('base')))()).toBe(
    'AssumeRole-1',
  );
});

test.each([
  [503, 'unavailable'],
  [401, 'forbidden'],
])('the status %i of SSO counts as %s, and its reply is not quoted', async (status, code) => {
  const { aws, open } = await setUp();
  aws.fault = (response) => response.writeHead(status).end('{"message":"secret-sso-token"}');
  await expect(open(aws.sso())()).rejects.toMatchObject({ code, message: expect.not.stringContaining('secret') });
});

test('instance metadata that requires a token and gives none is asked again', async () => {
  const { aws, open, services } = await setUp();
  aws.fault = (response) => response.writeHead(response.req.method === 'PUT' ? 503 : 401).end();
  await expect(open({}, { allowsInstanceRole: true })()).rejects.toThrow('hop limit');
  expect(services()).toHaveLength(8);
});

test('instance metadata gets the time of --timeout', async () => {
  const { aws, open } = await setUp();
  const request = vi.spyOn(http, 'request');
  for (const variables of [{}, aws.profile(ROLE, 'credential_source = Ec2InstanceMetadata')]) {
    request.mockClear();
    await open(variables, { allowsInstanceRole: true, timeoutMs: 7000 })();
    expect(request).toHaveBeenCalledWith(expect.objectContaining({ path: '/latest/api/token', timeout: 7000 }));
  }
});
