/**
 * Turns the ssl_ options of redis-py and Celery into those of Node.js, and reads the files that they name. Stateless.
 */
import { X509Certificate } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { ConnectionOptions, SecureContext } from 'node:tls';
import { checkServerIdentity, createSecureContext, rootCertificates } from 'node:tls';
import { decodeTextFile, UnsupportedEncoding } from '@kvorum/client/text/internal';
import { fileFault } from '../../process/file-fault.ts';
import { UsageError } from '../../text/words.ts';
import type { RedisUrl } from './parse-url.ts';
import { isOn } from './parse-url.ts';

const PEM_BYTES_MAX = 4 * 1024 * 1024;

export async function tlsOptions({ usesTls, options, endpoint }: RedisUrl): Promise<ConnectionOptions | undefined> {
  if (!usesTls) return undefined;
  const requirement = options.get('ssl_cert_reqs') ?? '';
  if (!/^(?:(?:ssl\.)?(?:CERT_)?(?:none|optional|required)|[012]|)$/i.test(requirement))
    throw new UsageError('the option ssl_cert_reqs must be required, optional or none');
  const hostnameCheck = options.get('ssl_check_hostname');
  const urlHost = 'host' in endpoint ? endpoint.host : 'localhost';
  return {
    secureContext: await secureContextOf(options),
    rejectUnauthorized: !/none|0/i.test(requirement),
    checkServerIdentity(host, certificate) {
      if (hostnameCheck && !isOn(hostnameCheck)) return undefined;
      // Shards often announce IP addresses, and share the certificate of the URL's host.
      return checkServerIdentity(urlHost, certificate) && checkServerIdentity(host, certificate);
    },
  };
}

async function secureContextOf(options: URLSearchParams): Promise<SecureContext> {
  async function read(name: string, reader = readPem): Promise<string | undefined> {
    const file = options.get(name);
    if (!file) return undefined;
    const pem = await reader(file).catch((error: NodeJS.ErrnoException) => {
      if (error instanceof UnsupportedEncoding)
        throw new UsageError(`${name} ${JSON.stringify(file)} is not in PEM format: it ${error.message}`);
      throw new UsageError(`cannot read ${name} ${JSON.stringify(file)}: ${fileFault(error)}`);
    });
    if (!pem.includes('-----BEGIN ')) throw new UsageError(`${name} ${JSON.stringify(file)} is not in PEM format`);
    return pem;
  }
  const cert = await read('ssl_certfile');
  const key = (await read('ssl_keyfile')) ?? cert;
  if (key !== undefined && cert === undefined) throw new UsageError('the option ssl_keyfile needs ssl_certfile');
  const given = [await read('ssl_ca_certs'), await read('ssl_ca_path', readCaDirectory), caDataOf(options)];
  const authorities = given.filter((pem) => typeof pem === 'string');
  const ca = authorities.length > 0 ? [...authorities, ...rootCertificates] : undefined;
  try {
    return createSecureContext({ ca, cert, key, passphrase: options.get('ssl_password') ?? undefined });
  } catch (error) {
    const remedy = 'ssl_keyfile must be the key of ssl_certfile, and an encrypted key needs its ssl_password';
    throw new UsageError(`cannot use the client certificate: ${(error as Error).message}; ${remedy}`);
  }
}

function caDataOf(options: URLSearchParams): string | undefined {
  const data = options.get('ssl_ca_data');
  if (!data) return undefined;
  if (!data.includes('-----BEGIN '))
    throw new UsageError('the option ssl_ca_data must be a certificate in PEM format; ssl_ca_certs takes a file');
  // A query's parser turns each unencoded "+" of the Base64 lines into a space. Indented text is valid as it is.
  return isCertificate(data) ? data : data.replaceAll(/^[^-\n]+$/gm, (line) => line.replaceAll(' ', '+'));
}

function isCertificate(pem: string): boolean {
  try {
    new X509Certificate(pem);
    return true;
  } catch {
    return false;
  }
}

async function readPem(file: string): Promise<string> {
  return decodeTextFile(await buffer(createReadStream(file, { end: PEM_BYTES_MAX }))).text;
}

async function readCaDirectory(directory: string): Promise<string> {
  const pems = [];
  for (const name of await readdir(directory))
    if (/\.(?:\d+|pem|crt)$/.test(name)) pems.push(await readPem(path.join(directory, name)).catch(unlessUnusable));
  return pems.join('\n');
}

/** A directory of CAs may also have dangling links, binary certificates, and keys that only their owner may read. */
function unlessUnusable(error: NodeJS.ErrnoException): string {
  if (['ENOENT', 'EACCES', 'EISDIR'].includes(error.code ?? '') || error instanceof UnsupportedEncoding) return '';
  throw error;
}
