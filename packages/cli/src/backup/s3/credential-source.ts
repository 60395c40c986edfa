/**
 * Chooses the one source of the credentials for S3, in the order of AWS's SDK. A source that fails is not replaced by
 * the next one, which would be another identity.
 */
import { KvorumError } from '@kvorum/common';
import type { Environment } from '../../text/style.ts';
import type { Credentials, SourceOptions } from './aws-providers.ts';
import { fetchFromContainer, fetchFromInstanceRole, fetchFromProfile, fetchFromWebIdentity } from './aws-providers.ts';
import { textOf, variable } from './variables.ts';

/** Each provider is chosen by its variable. */
const PROVIDERS = [
  ['AWS_PROFILE', fetchFromProfile],
  ['AWS_WEB_IDENTITY_TOKEN_FILE', fetchFromWebIdentity],
  ['AWS_CONTAINER_CREDENTIALS_RELATIVE_URI', fetchFromContainer],
  ['AWS_CONTAINER_CREDENTIALS_FULL_URI', fetchFromContainer],
] as const;
const INSTANCE_ROLE = ['--instance-role', fetchFromInstanceRole] as const;

export interface CredentialSource {
  /** Names the credentials in messages, in the plural. */
  readonly name: string;
  /** Asks the source anew. The signal ends a wait for a proxy. The message of an error may hold a secret. */
  fetch(signal: AbortSignal): Promise<Credentials>;
}

export function chooseCredentialSource(env: Environment, options: SourceOptions): CredentialSource {
  const keys = staticKeysOf(env);
  if (keys !== undefined)
    return { name: 'AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY', fetch: () => Promise.resolve(keys) };
  const chosen =
    PROVIDERS.find(([name]) => textOf(env, name)) ?? (options.allowsInstanceRole ? INSTANCE_ROLE : undefined);
  if (chosen === undefined) {
    throw new KvorumError(
      'forbidden',
      'S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, or else AWS_PROFILE, ' +
        'AWS_WEB_IDENTITY_TOKEN_FILE, a container’s credential endpoint or --instance-role',
    );
  }
  const [origin, provider] = chosen;
  return { name: `the credentials of ${origin}`, fetch: (signal) => provider(env, { ...options, signal }) };
}

function staticKeysOf(env: Environment): Credentials | undefined {
  const accessKeyId = variable(env, 'AWS_ACCESS_KEY_ID');
  const secretAccessKey = variable(env, 'AWS_SECRET_ACCESS_KEY');
  if (accessKeyId === undefined && secretAccessKey === undefined) return undefined;
  if (accessKeyId === undefined || secretAccessKey === undefined)
    throw new KvorumError(
      'forbidden',
      'S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, but only one of them is set',
    );
  const sessionToken = variable(env, 'AWS_SESSION_TOKEN');
  return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
}
