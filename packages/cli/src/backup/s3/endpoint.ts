/**
 * Computes the HTTP URL of a bucket, at Amazon or at the server that a variable names.
 * Invariant: no message quotes a value, because a misplaced secret may be in it.
 */
import { isVirtualHostableS3Bucket, partition } from '@aws-sdk/core/client';
import type { Environment } from '../../text/style.ts';
import { UsageError } from '../../text/words.ts';
import { isEnabled, variable } from './variables.ts';

/** The URLs have no final "/". */
export interface BucketUrls {
  readonly bucketUrl: string;
  /** The URL with the bucket in the host name, for a server that refuses `bucketUrl`. */
  readonly virtualHostUrl?: string;
}

export interface EndpointChoice {
  readonly endpoint: string | undefined;
  readonly useFipsEndpoint: boolean;
  readonly useDualstackEndpoint: boolean;
}

/** Amazon reserves these endings for directory buckets, their access points, and multi-region access points. */
const OTHER_PROTOCOL = /(?:--xa?-s3|\.mrap)$/;

/** A named endpoint overrides the settings that choose among Amazon's. */
export function chooseEndpoint(service: 'S3' | 'STS', env: Environment): EndpointChoice {
  const endpoint = isEnabled(env, 'AWS_IGNORE_CONFIGURED_ENDPOINT_URLS')
    ? undefined
    : (variable(env, `AWS_ENDPOINT_URL_${service}`) ?? variable(env, 'AWS_ENDPOINT_URL'));
  return {
    endpoint,
    useFipsEndpoint: endpoint === undefined && isEnabled(env, 'AWS_USE_FIPS_ENDPOINT'),
    useDualstackEndpoint: endpoint === undefined && isEnabled(env, 'AWS_USE_DUALSTACK_ENDPOINT'),
  };
}

export function bucketUrlsOf(bucket: string, region: string, env: Environment): BucketUrls {
  const choice = chooseEndpoint('S3', env);
  const { endpoint } = choice;
  if (endpoint === undefined) return { bucketUrl: amazonUrlOf(bucket, region, choice) };
  if (!/^https?:\/\/[^@?#]+$/i.test(endpoint) || !URL.canParse(endpoint))
    throw new UsageError('AWS_ENDPOINT_URL must be a URL such as https://HOST:PORT, without credentials or a query');
  const serverUrl = new URL(endpoint).href.replace(/\/$/, '');
  const virtualHostUrl = serverUrl.replace('://', `://${bucket}.`);
  const hasVirtualHost = isVirtualHostableS3Bucket(bucket) && URL.canParse(virtualHostUrl);
  return { bucketUrl: `${serverUrl}/${bucket}`, ...(hasVirtualHost && { virtualHostUrl }) };
}

function amazonUrlOf(bucket: string, region: string, choice: EndpointChoice): string {
  if (OTHER_PROTOCOL.test(bucket))
    throw new UsageError(
      'directory buckets and multi-region access points are not supported; use a general purpose bucket',
    );
  const { name, dnsSuffix } = partition(region);
  if (choice.useFipsEndpoint && name === 'aws-cn')
    throw new UsageError('S3 has no FIPS endpoints in China; unset AWS_USE_FIPS_ENDPOINT or use_fips_endpoint');
  const service = choice.useFipsEndpoint ? 's3-fips' : 's3';
  const host = `${service}${choice.useDualstackEndpoint ? '.dualstack' : ''}.${region}.${dnsSuffix}`;
  // Amazon's certificate covers a bucket in the host name only if it is a single label.
  return isVirtualHostableS3Bucket(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
}
