/**
 * Fetches credentials through the single providers of AWS's SDK. Each call makes a new provider, which has nothing
 * cached and tries once: `CredentialCache` renews, and `S3Client` retries.
 *
 * Invariant: nothing contacts the instance metadata service without --instance-role. The SDK would do so for a
 * profile's `credential_source`, for a client without a region, and for the defaults mode "auto".
 */
import { readFile } from 'node:fs/promises';
import { fromHttp } from '@aws-sdk/credential-provider-http';
import { fromIni } from '@aws-sdk/credential-provider-ini';
import { fromTokenFile } from '@aws-sdk/credential-provider-web-identity';
import { getDefaultRoleAssumer, getDefaultRoleAssumerWithWebIdentity } from '@aws-sdk/nested-clients/sts';
import type { HttpRequest } from '@smithy/core/protocols';
import { fromInstanceMetadata } from '@smithy/credential-provider-imds';
import { KvorumError } from '@kvorum/common';
import type { Environment } from '../../text/style.ts';
import type { Agents } from './agents.ts';
import { withoutGlobalProxy } from './agents.ts';
import { exchange } from './http.ts';
import { profileFilesOf, readProfileChain } from './profile.ts';
import { logger, SDK_CONFIG } from './sdk-config.ts';
import { chooseEndpoints } from './settings.ts';
import { textOf } from './variables.ts';

export type Credentials = Awaited<ReturnType<RoleAssumer>>;
type RoleAssumer = ReturnType<typeof getDefaultRoleAssumer>;

export interface SourceOptions {
  readonly region: string;
  readonly timeoutMs: number;
  readonly allowsInstanceRole: boolean;
  readonly agents: Agents;
}

type FetchOptions = SourceOptions & { readonly signal: AbortSignal };

export async function fetchFromProfile(env: Environment, options: FetchOptions): Promise<Credentials> {
  const chain = await readProfileChain(env);
  const uses = (source: string): boolean => chain.some((profile) => profile['credential_source'] === source);
  if (uses('Ec2InstanceMetadata') && !options.allowsInstanceRole)
    throw new KvorumError(
      'forbidden',
      'AWS_PROFILE takes its credentials from instance metadata; allow that with --instance-role',
    );
  // The SDK would refuse this too, but leave the promise of the source profile unhandled.
  if (chain.some((profile) => profile['role_arn'] && profile['mfa_serial']))
    throw new KvorumError(
      'forbidden',
      'AWS_PROFILE needs an MFA code; let a credential_process supply the credentials',
    );
  const container = uses('EcsContainer') ? await containerConfigOf(env, options) : undefined;
  // Within a profile, the SDK hides a failure of the container's endpoint behind that of an older provider.
  if (container !== undefined) await fromHttp(container)();
  const sts = stsConfigOf(env, options);
  let serviceError: Error | undefined;
  const remember = ({ error }: { error?: Error }): void => {
    serviceError = error;
  };
  const provider = fromIni({
    ...profileFilesOf(env),
    ...metadataConfigOf(options),
    ...container,
    profile: textOf(env, 'AWS_PROFILE'),
    clientConfig: { ...clientConfigOf(options), logger: { ...logger, error: remember } },
    roleAssumer: withClockCorrection(getDefaultRoleAssumer(sts)),
    roleAssumerWithWebIdentity: getDefaultRoleAssumerWithWebIdentity(sts),
  });
  const provide = () => provider({ callerClientConfig: { region: () => Promise.resolve(options.region) } });
  return withoutGlobalProxy(provide).catch((error: unknown) => {
    // The SSO provider quotes its server's error, and drops the status.
    throw serviceError !== undefined && String(error).includes(String(serviceError)) ? serviceError : error;
  });
}

export async function fetchFromWebIdentity(env: Environment, options: FetchOptions): Promise<Credentials> {
  const roleArn = textOf(env, 'AWS_ROLE_ARN');
  if (roleArn === '') throw new KvorumError('forbidden', 'AWS_WEB_IDENTITY_TOKEN_FILE needs the role in AWS_ROLE_ARN');
  return fromTokenFile({
    webIdentityTokenFile: textOf(env, 'AWS_WEB_IDENTITY_TOKEN_FILE'),
    roleArn,
    roleSessionName: textOf(env, 'AWS_ROLE_SESSION_NAME') || 'kvorum',
    logger,
    clientConfig: stsConfigOf(env, options),
  })();
}

export async function fetchFromContainer(env: Environment, options: FetchOptions): Promise<Credentials> {
  return fromHttp(await containerConfigOf(env, options))();
}

export function fetchFromInstanceRole(_: Environment, options: FetchOptions): Promise<Credentials> {
  return withoutGlobalProxy(fromInstanceMetadata(metadataConfigOf(options)));
}

/** STS refuses the signature of a wrong clock. Its client learns the right time from that refusal. */
function withClockCorrection(assumeRole: RoleAssumer): RoleAssumer {
  return (credentials, parameters) =>
    assumeRole(credentials, parameters).catch((error: unknown) => {
      const { $metadata } = error as { $metadata?: { clockSkewCorrected?: true } };
      if (!$metadata?.clockSkewCorrected) throw error;
      return assumeRole(credentials, parameters);
    });
}

function metadataConfigOf({ timeoutMs }: FetchOptions) {
  return { timeout: timeoutMs, maxRetries: 0, logger };
}

async function containerConfigOf(env: Environment, options: FetchOptions) {
  const tokenFile = textOf(env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE');
  // The SDK would put the file's final line break into a header.
  const token = tokenFile
    ? (await readFile(tokenFile, 'utf8')).trim()
    : textOf(env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN');
  return {
    ...metadataConfigOf(options),
    awsContainerCredentialsRelativeUri: textOf(env, 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'),
    awsContainerCredentialsFullUri: textOf(env, 'AWS_CONTAINER_CREDENTIALS_FULL_URI'),
    awsContainerAuthorizationToken: token,
    awsContainerAuthorizationTokenFile: '',
  };
}

function clientConfigOf({ timeoutMs: silenceMs, agents, signal }: FetchOptions) {
  const handle = async (request: HttpRequest) => ({ response: await exchange(request, { agents, silenceMs, signal }) });
  return { ...SDK_CONFIG, requestHandler: { handle } };
}

function stsConfigOf(env: Environment, options: FetchOptions) {
  return { ...clientConfigOf(options), region: options.region, ...chooseEndpoints('STS', env) };
}
