/** Turns an error reply of S3 into an error with a remedy. Only the code `unavailable` is worth a retry. */
import { KvorumError } from '@kvorum/common';
import { MAKE_ROOM, MissingFile } from '../place.ts';
import type { Credentials } from './aws-providers.ts';
import type { Reply } from './http.ts';

const QUOTED_CHARACTERS_MAX = 300;

/** A request as it was sent. */
export interface Attempt {
  /** The start of the message, such as "cannot read s3://BUCKET/NAME". */
  readonly what: string;
  readonly verb: string;
  readonly region: string;
  readonly credentials: Credentials;
  /** The name of the credentials' source. */
  readonly source: string;
}

/** The fields of an error reply, as AWS's SDK copies them to its error. */
export interface ErrorFields {
  readonly Code?: string;
  readonly Region?: string;
  readonly message?: string;
}

/** Whether the server serves a bucket only under its own host name, as those of Alibaba, Huawei and Tencent do. */
export function needsVirtualHost({ Code = '' }: ErrorFields): boolean {
  return ['SecondLevelDomainForbidden', 'VirtualHostDomainRequired', 'PathStyleDomainForbidden'].includes(Code);
}

export function refusalOf(attempt: Attempt, { statusCode: status, headers }: Reply, fields: ErrorFields): Error {
  const { Code: code = '', Region = '', message = '' } = fields;
  // The SDK fills in "UnknownError" for a missing message.
  let quoted = [`HTTP ${status}`, code, message.replace(/^UnknownError$|\.$/, '')].filter(Boolean).join(', ');
  // Some servers repeat the request's headers.
  const { accessKeyId, secretAccessKey, sessionToken } = attempt.credentials;
  for (const secret of [sessionToken, secretAccessKey, accessKeyId])
    if (secret) quoted = quoted.replaceAll(secret, '***');
  const text = `${attempt.what}: ${quoted.slice(0, QUOTED_CHARACTERS_MAX)}`;
  const region = String(headers['x-amz-bucket-region'] ?? Region);

  if (status === 507 || /Quota|StorageFull/.test(code))
    return new KvorumError('unavailable', `${text}; the store is full; ${MAKE_ROOM}`);
  // Some stores allow fewer parts than Amazon's, and say so only in the message.
  if (status === 413 || /EntityTooLarge|TooManyParts|part ?number/i.test(quoted))
    return new KvorumError(
      'bad-request',
      `${text}; the backup is too large for the store or a proxy before it, so raise that limit or use another place`,
    );
  if (code === 'NoSuchUpload' && attempt.verb === 'delete') return new MissingFile(text);
  if (
    status < 300 ||
    status >= 500 ||
    status === 408 ||
    status === 429 ||
    /RequestTime|BadDigest|NoSuchUpload/.test(code)
  )
    return new KvorumError('unavailable', text);
  if (status === 407) return new KvorumError('forbidden', `${text}; check the user and password in HTTP_PROXY`);
  if (status === 401 || status === 403 || /^(?:Expired|Invalid)Token$/.test(code))
    return new KvorumError('forbidden', `${text}; check ${attempt.source} and their permissions`);
  if (code === 'NoSuchKey') return new MissingFile(text);
  if (code === 'NoSuchBucket') return new KvorumError('bad-request', `${text}; create the bucket first`);
  if (/^[\w-]{1,40}$/.test(region) && region !== attempt.region)
    return new KvorumError('bad-request', `${text}; set AWS_REGION=${region}`);
  const redirect = status < 400 ? 'redirects are not followed, so ' : '';
  return new KvorumError('bad-request', `${text}; ${redirect}check AWS_ENDPOINT_URL and AWS_REGION`);
}
