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
import { parseKnownFiles } from '@smithy/core/config';
import { fromInstanceMetadata } from '@smithy/credential-provider-imds';
import { KvorumError } from '@kvorum/common';
import type { Environment } from '../../text/style.ts';
import type { Credentials, SourceOptions } from './credential-source.ts';

// The notice about future versions of the SDK does not concern Kvorum's users, and has no other switch.
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true';

const ignore = (): void => undefined;
/** Without a logger, the SDK prints its warnings to the console. */
const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

export async function fetchFromProfile(env: Environment, options: SourceOptions): Promise<Credentials> {
  const profile = textOf(env, 'AWS_PROFILE');
  const [filepath, configFilepath] = [textOf(env, 'AWS_SHARED_CREDENTIALS_FILE'), textOf(env, 'AWS_CONFIG_FILE')];
  const files = { ...(filepath && { filepath }), ...(configFilepath && { configFilepath }) };
  // This refreshes the SDK's cache of the files, so the provider reads the text that is checked here.
  const profiles = await parseKnownFiles({ ...files, ignoreCache: true });
  const chain = new Set([profile]);
  // The loop also visits the names that it adds.
  for (const name of chain) {
    const { credential_source: source, source_profile: next } = profiles[name] ?? {};
    if (source === 'Ec2InstanceMetadata' && !options.allowsInstanceRole)
      throw new KvorumError(
        'forbidden',
        'AWS_PROFILE takes its credentials from instance metadata; allow that with --instance-role',
      );
    if (next !== undefined) chain.add(next);
  }
  const sts = stsConfigOf(env, options);
  return fromIni({
    ...files,
    profile,
    logger,
    clientConfig: clientConfigOf(options),
    roleAssumer: getDefaultRoleAssumer(sts),
    roleAssumerWithWebIdentity: getDefaultRoleAssumerWithWebIdentity(sts),
  })({ callerClientConfig: { region: () => Promise.resolve(options.region) } });
}

export async function fetchFromWebIdentity(env: Environment, options: SourceOptions): Promise<Credentials> {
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

export async function fetchFromContainer(env: Environment, { timeoutMs }: SourceOptions): Promise<Credentials> {
  const tokenFile = textOf(env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE');
  // The SDK would put the file's final line break into a header.
  const token = tokenFile
    ? (await readFile(tokenFile, 'utf8')).trim()
    : textOf(env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN');
  return fromHttp({
    awsContainerCredentialsRelativeUri: textOf(env, 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'),
    awsContainerCredentialsFullUri: textOf(env, 'AWS_CONTAINER_CREDENTIALS_FULL_URI'),
    awsContainerAuthorizationToken: token,
    awsContainerAuthorizationTokenFile: '',
    timeout: timeoutMs,
    maxRetries: 0,
    logger,
  })();
}

export function fetchFromInstanceRole(): Promise<Credentials> {
  return fromInstanceMetadata({ logger })();
}

function clientConfigOf({ timeoutMs }: SourceOptions) {
  const requestHandler = { requestTimeout: timeoutMs, throwOnRequestTimeout: true };
  return { defaultsMode: 'standard', maxAttempts: 1, requestHandler, logger } as const;
}

function stsConfigOf(env: Environment, options: SourceOptions) {
  const endpoint = textOf(env, 'AWS_ENDPOINT_URL_STS') || textOf(env, 'AWS_ENDPOINT_URL');
  return { ...clientConfigOf(options), region: options.region, ...(endpoint && { endpoint }) };
}

/** Returns "" for a variable that is not set. For undefined, the SDK would read the process's own environment. */
function textOf(env: Environment, name: string): string {
  return env[name]?.trim() ?? '';
}
