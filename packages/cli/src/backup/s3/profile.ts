/** Reads the profile of AWS_PROFILE from AWS's shared files. */
import { parseKnownFiles } from '@smithy/core/config';
import type { Environment } from '../../text/style.ts';
import { textOf } from './variables.ts';

type Section = Readonly<Record<string, string | undefined>>;

/** The variables that override a setting of the profile. */
const SETTINGS = {
  AWS_CA_BUNDLE: 'ca_bundle',
  AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'ignore_configured_endpoint_urls',
  AWS_USE_DUALSTACK_ENDPOINT: 'use_dualstack_endpoint',
  AWS_USE_FIPS_ENDPOINT: 'use_fips_endpoint',
};

export function profileFilesOf(env: Environment): { filepath?: string; configFilepath?: string } {
  const [filepath, configFilepath] = [textOf(env, 'AWS_SHARED_CREDENTIALS_FILE'), textOf(env, 'AWS_CONFIG_FILE')];
  return { ...(filepath && { filepath }), ...(configFilepath && { configFilepath }) };
}

/** Returns the profile and its source profiles. A source profile with keys is left out, since only those count. */
export async function readProfileChain(env: Environment): Promise<Section[]> {
  const sections = await readSections(env);
  const chain = new Set([sections[textOf(env, 'AWS_PROFILE')] ?? {}]);
  // The loop also visits the profiles that it adds.
  for (const { source_profile: name } of chain) {
    const source = name === undefined ? undefined : sections[name];
    if (source !== undefined && !(source['aws_access_key_id'] && source['aws_secret_access_key'])) chain.add(source);
  }
  return [...chain];
}

/** Adds the profile's region and its choice of endpoints, unless variables set them, whatever supplies the keys. */
export async function withProfileSettings(env: Environment): Promise<Environment> {
  if (!textOf(env, 'AWS_PROFILE')) return env;
  const sections = await readSections(env);
  const profile = sections[textOf(env, 'AWS_PROFILE')] ?? {};
  const { region, services = '', endpoint_url: anyEndpoint } = profile;
  const endpoint = sections[`services.${services}`]?.['s3.endpoint_url'] ?? anyEndpoint;
  return {
    ...env,
    ...Object.fromEntries(Object.entries(SETTINGS).map(([name, key]) => [name, textOf(env, name) || profile[key]])),
    AWS_REGION: textOf(env, 'AWS_REGION') || textOf(env, 'AWS_DEFAULT_REGION') || region,
    AWS_ENDPOINT_URL_S3: textOf(env, 'AWS_ENDPOINT_URL_S3') || textOf(env, 'AWS_ENDPOINT_URL') || endpoint,
  };
}

/** This refreshes the SDK's cache of the files, so a provider then reads the same text. */
function readSections(env: Environment): Promise<Readonly<Record<string, Section>>> {
  return parseKnownFiles({ ...profileFilesOf(env), ignoreCache: true });
}
