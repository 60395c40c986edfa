/** Turns an error reply of S3 into an error with a remedy. Only the code `unavailable` is worth a retry. */
import { KvorumError } from '@kvorum/common';
import { MissingFile } from '../place.ts';
import type { Reply } from './http.ts';
import type { S3Settings } from './settings.ts';
import type { Xml } from './xml.ts';
import { fieldOf } from './xml.ts';

const QUOTED_CHARACTERS_MAX = 300;

export function refusalOf(what: string, { status, headers }: Reply, xml: Xml, settings: S3Settings): Error {
  const code = fieldOf(xml, 'Code');
  let quoted = [`HTTP ${status}`, code, fieldOf(xml, 'Message').replace(/\.$/, '')].filter(Boolean).join(', ');
  // Some servers repeat the request's headers.
  for (const secret of Object.values(settings.credentials)) quoted = quoted.replaceAll(secret, '***');
  const text = `${what}: ${quoted.slice(0, QUOTED_CHARACTERS_MAX)}`;
  const region = String(headers['x-amz-bucket-region'] ?? fieldOf(xml, 'Region'));

  if (status === 507 || /Quota|StorageFull/.test(code))
    return new KvorumError('unavailable', `${text}; the store is full, so free some space or shorten --keep`);
  if (
    status < 300 ||
    status >= 500 ||
    status === 408 ||
    status === 429 ||
    /RequestTime|BadDigest|NoSuchUpload/.test(code)
  )
    return new KvorumError('unavailable', text);
  if (status === 401 || status === 403 || /^(?:Expired|Invalid)Token$/.test(code))
    return new KvorumError(
      'forbidden',
      `${text}; check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and their permissions`,
    );
  if (code === 'NoSuchKey') return new MissingFile(text);
  if (code === 'NoSuchBucket') return new KvorumError('bad-request', `${text}; create the bucket first`);
  if (/^[\w-]{1,40}$/.test(region) && region !== settings.region)
    return new KvorumError('bad-request', `${text}; set AWS_REGION=${region}`);
  const redirect = status < 400 ? 'redirects are not followed, so ' : '';
  return new KvorumError('bad-request', `${text}; ${redirect}check AWS_ENDPOINT_URL and AWS_REGION`);
}
