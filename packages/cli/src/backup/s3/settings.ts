/**
 * Reads an s3:// URL and the AWS_* variables that locate the bucket.
 * Invariant: no message quotes a value, because a misplaced secret may be in it.
 */
import type { Environment } from '../../text/style.ts';
import { UsageError } from '../../text/words.ts';

export interface S3Settings {
  /** The place as an s3:// URL that ends with "/". */
  readonly location: string;
  /** The HTTP URL of the bucket, without a final "/". */
  readonly bucketUrl: string;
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
  const bucketUrl = bucketUrlOf(bucket, region, env);
  return { location: `s3://${bucket}/${prefix}`, bucketUrl, prefix, region };
}

function bucketUrlOf(bucket: string, region: string, env: Environment): string {
  const endpoint = variable(env, 'AWS_ENDPOINT_URL_S3') ?? variable(env, 'AWS_ENDPOINT_URL');
  if (endpoint === undefined) {
    const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
    // Amazon's certificate covers a bucket in the host name only if it is a single label.
    return /^[a-z\d-]+$/.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
  }
  if (!/^https?:\/\/[^@?#]+$/i.test(endpoint) || !URL.canParse(endpoint))
    throw new UsageError('AWS_ENDPOINT_URL must be a URL such as https://HOST:PORT, without credentials or a query');
  return `${new URL(endpoint).href.replace(/\/$/, '')}/${bucket}`;
}

/** A value that came from a file often ends with a line break. */
export function variable(env: Environment, name: string): string | undefined {
  const value = env[name]?.trim() ?? '';
  if (/[^ -~]/.test(value)) throw new UsageError(`${name} holds a line break or a character outside ASCII`);
  return value === '' ? undefined : value;
}

/** Returns "" for a variable that is not set. For undefined, AWS's SDK would read the process's own environment. */
export function textOf(env: Environment, name: string): string {
  return env[name]?.trim() ?? '';
}
