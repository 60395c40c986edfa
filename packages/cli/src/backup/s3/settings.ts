/**
 * Reads an s3:// URL and the AWS_* variables that locate the bucket.
 * Invariant: no message quotes a value, because a misplaced secret may be in it.
 */
import type { Environment } from '../../text/style.ts';
import { UsageError } from '../../text/words.ts';
import type { BucketUrls } from './endpoint.ts';
import { bucketUrlsOf } from './endpoint.ts';
import { variable } from './variables.ts';

export interface S3Settings extends BucketUrls {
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
  return { location: `s3://${bucket}/${prefix}`, prefix, region, ...bucketUrlsOf(bucket, region, env) };
}
