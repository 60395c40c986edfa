/**
 * Reads an s3:// URL and the AWS_* variables that locate the bucket.
 * Invariant: no message quotes a value, because a misplaced secret may be in it.
 */
import { partition } from '@aws-sdk/core/client';
import type { Environment } from '../../text/style.ts';
import { UsageError } from '../../text/words.ts';
import { isEnabled, variable } from './variables.ts';

/** Amazon reserves these endings for directory buckets, their access points, and multi-region access points. */
const OTHER_PROTOCOL = /(?:--xa?-s3|\.mrap)$/;

/** A server's URL, or the choice among Amazon's. */
export interface Endpoints {
  readonly endpoint?: string;
  readonly useFipsEndpoint: boolean;
  readonly useDualstackEndpoint: boolean;
}

export interface S3Settings {
  readonly bucket: string;
  readonly endpoints: Endpoints;
  /** The place as an s3:// URL that ends with "/". */
  readonly location: string;
  /** Is empty or ends with "/". */
  readonly prefix: string;
  readonly region: string;
}

/** The path is taken literally, without percent-decoding. */
export function readS3Settings(url: string, env: Environment): S3Settings {
  const [bucket = '', ...segments] = url.slice('s3://'.length).split('/');
  if (!/^\w[\w.-]*$/.test(bucket)) {
    throw new UsageError(
      'write the place as s3://BUCKET/PATH; the server belongs in AWS_ENDPOINT_URL, and the credentials in ' +
        'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  }
  if (segments.some((segment) => /^\.\.?$|\p{Cc}/u.test(segment)))
    throw new UsageError('the path of an s3:// place cannot hold "." or ".." as a folder, or a control character');
  const prefix = segments.map((segment) => segment && `${segment}/`).join('');
  const region = variable(env, 'AWS_REGION') ?? variable(env, 'AWS_DEFAULT_REGION') ?? 'us-east-1';
  if (!/^[\w-]+$/.test(region)) throw new UsageError('AWS_REGION must name a region, such as eu-north-1');
  const endpoints = chooseEndpoints('S3', env);
  if (endpoints.endpoint === undefined && OTHER_PROTOCOL.test(bucket))
    throw new UsageError(
      'directory buckets and multi-region access points are not supported; use a general purpose bucket',
    );
  if (endpoints.useFipsEndpoint && partition(region).name === 'aws-cn')
    throw new UsageError('S3 has no FIPS endpoints in China; unset AWS_USE_FIPS_ENDPOINT or use_fips_endpoint');
  return { bucket, endpoints, location: `s3://${bucket}/${prefix}`, prefix, region };
}

/** A named endpoint overrides the settings that choose among Amazon's. */
export function chooseEndpoints(service: 'S3' | 'STS', env: Environment): Endpoints {
  const endpoint = isEnabled(env, 'AWS_IGNORE_CONFIGURED_ENDPOINT_URLS')
    ? undefined
    : (variable(env, `AWS_ENDPOINT_URL_${service}`) ?? variable(env, 'AWS_ENDPOINT_URL'));
  if (endpoint === undefined)
    return {
      useFipsEndpoint: isEnabled(env, 'AWS_USE_FIPS_ENDPOINT'),
      useDualstackEndpoint: isEnabled(env, 'AWS_USE_DUALSTACK_ENDPOINT'),
    };
  if (!/^https?:\/\/[^@?#]+$/i.test(endpoint) || !URL.canParse(endpoint))
    throw new UsageError('AWS_ENDPOINT_URL must be a URL such as https://HOST:PORT, without credentials or a query');
  return { endpoint, useFipsEndpoint: false, useDualstackEndpoint: false };
}
