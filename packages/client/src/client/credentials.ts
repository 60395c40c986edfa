/**
 * Decides from the options, the target and the environment whether a client uses TLS, and what it presents. An
 * option overrides the target's URL, and the URL overrides the variables.
 *
 * Invariants: a client uses TLS for all of its connections or for none; a token, a CA or one `wss://` address implies
 * TLS; contradicting settings are an error, never plaintext; secrets live in closures, where `util.inspect` does not
 * find them.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { SecureContext } from 'node:tls';
import { createSecureContext } from 'node:tls';
import type { Parse } from '../adapters/credential-file.ts';
import { watchCredentialFile } from '../adapters/credential-file.ts';
import type { DialCredentials } from '../adapters/ws-dialer.ts';
import { badRequest } from '../calls/options/arguments.ts';
import type { ConnectOptions, TlsOptions } from './client.ts';
import { hideTokens, isTokenSyntax } from '../calls/options/secret.ts';
import type { Environment, Target } from '../calls/options/target.ts';
import { urlNameOf } from '../calls/options/target.ts';
import { refuseUnknownOptions } from '../calls/options/unknown-options.ts';

type Source = () => string;

interface Kind {
  /** The option that holds the content; with the suffix "File", the one that names a file. */
  readonly option: string;
  readonly noun: string;
  readonly parse: Parse;
}

const CA: Kind = { option: 'tls.ca', noun: 'CA', parse: parseCertificates };
const CERT: Kind = { option: 'tls.cert', noun: 'certificate', parse: parseCertificates };
const KEY: Kind = { option: 'tls.key', noun: 'key', parse: parseKey };
const TOKEN: Kind = { option: 'token', noun: 'token', parse: parseAccessToken };

const CA_VARIABLE = 'KVORUM_CA_FILE';
const TOKEN_VARIABLE = 'KVORUM_TOKEN_FILE';
const TLS_OPTIONS = { ca: true, caFile: true, cert: true, certFile: true, key: true, keyFile: true } as const;

/** Returns undefined for plaintext. Throws `bad-request` for settings that are invalid or contradict each other. */
export function resolveCredentials(
  options: Pick<ConnectOptions, 'tls' | 'token' | 'tokenFile'>,
  target: Target,
  environment: Environment,
): (() => DialCredentials) | undefined {
  const tls = checkTlsOptions(options.tls);
  const { url, seeds } = target;
  const schemes = new Set(seeds.map(({ scheme }) => scheme));
  const env = options.tls === false || url?.isTls === false ? {} : environment;
  const ownCa = sourceOf(CA, tls.ca, tls.caFile);
  const cert = sourceOf(CERT, tls.cert, tls.certFile);
  const key = sourceOf(KEY, tls.key, tls.keyFile);
  const ownToken = sourceOf(TOKEN, options.token, options.tokenFile);
  if ((cert === undefined) !== (key === undefined))
    throw badRequest('a certificate and its key must be given together');
  const ca =
    ownCa ?? fromFile(CA, url?.caFile, `ca in ${urlNameOf(target)}`) ?? fromFile(CA, env[CA_VARIABLE], CA_VARIABLE);
  const defaultToken = (): Source | undefined =>
    sourceOf(TOKEN, url?.token, undefined) ?? fromFile(TOKEN, env[TOKEN_VARIABLE], TOKEN_VARIABLE);
  // A node certificate overrides the default token: the certificate is the way to connect when that token is lost or
  // revoked.
  const token = ownToken ?? (cert === undefined ? defaultToken() : undefined);

  const reasonForTls = [
    url?.isTls && `kvorums:// in ${urlNameOf(target)}`,
    schemes.has('wss') && 'a wss:// address',
    token && (ownToken ? 'a token' : TOKEN_VARIABLE),
    ca && (ownCa ? 'a CA' : CA_VARIABLE),
    cert && 'a certificate',
    Boolean(options.tls) && 'the option tls',
  ].find((reason) => typeof reason === 'string');
  if (reasonForTls === undefined) return undefined;
  if (url?.isTls === false) {
    const remedy = 'write kvorums:// for TLS';
    throw badRequest(`kvorum:// in ${urlNameOf(target)} means plaintext, but ${reasonForTls} requires TLS; ${remedy}`);
  }
  if (options.tls === false || schemes.has('ws')) {
    const plaintext = options.tls === false ? 'tls: false' : 'a ws:// address';
    throw badRequest(`${plaintext} means plaintext, but ${reasonForTls} requires TLS; remove one of the two`);
  }
  const context = secureContextOf(ca, cert, key);
  return () => ({ context: context(), token: token?.() });
}

function checkTlsOptions(tls: unknown): TlsOptions {
  if (tls === undefined || typeof tls === 'boolean') return {};
  if (typeof tls !== 'object' || tls === null) throw badRequest('tls must be true, false or an object');
  refuseUnknownOptions<TlsOptions>('the option tls of connect', tls, TLS_OPTIONS);
  return tls;
}

function sourceOf({ option, noun, parse }: Kind, content: unknown, file: unknown): Source | undefined {
  if (file !== undefined) {
    if (content !== undefined) throw badRequest(`give either ${option} or ${option}File, not both`);
    if (typeof file !== 'string' || file === '')
      throw badRequest(`the name of the ${noun} file must be a non-empty string`);
    return watchCredentialFile(file, `the ${noun} file ${hideTokens(file)}`, parse);
  }
  if (content === undefined) return undefined;
  if (typeof content !== 'string' && !(content instanceof Uint8Array))
    throw badRequest(`${option} must be a string or a Uint8Array`);
  try {
    const parsed = parse(Buffer.from(content).toString().trim());
    return () => parsed;
  } catch (error) {
    throw badRequest(`cannot use ${option}: ${(error as Error).message}; to name a file, use ${option}File`);
  }
}

/** `origin` says what names the file. An empty variable counts as unset. */
function fromFile({ noun, parse }: Kind, file: string | undefined, origin: string): Source | undefined {
  return file ? watchCredentialFile(file, `the ${noun} file ${hideTokens(file)} (${origin})`, parse) : undefined;
}

/**
 * Returns a source of TLS contexts, which builds a new one only when a file has changed. A certificate and its key are
 * replaced one after the other, so while they mismatch, the last context stays in use.
 */
function secureContextOf(ca?: Source, cert?: Source, key?: Source): () => SecureContext {
  let current: { readonly pems: string; readonly context: SecureContext } | undefined;
  const refresh = (): SecureContext => {
    const options = { ca: ca?.(), cert: cert?.(), key: key?.() };
    const pems = Object.values(options).join();
    // A CA that the user names is trusted even if it is an intermediate.
    const allowPartialTrustChain = ca !== undefined;
    try {
      if (pems !== current?.pems)
        current = { pems, context: createSecureContext({ ...options, allowPartialTrustChain }) };
    } catch (error) {
      if (current === undefined)
        throw badRequest(`cannot use the certificate with its key: ${(error as Error).message}`);
    }
    return current.context;
  };
  refresh();
  return refresh;
}

/** `createSecureContext` would silently ignore a CA that it cannot parse. */
function parseCertificates(text: string): string {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]*(?:-----END CERTIFICATE-----)?/g) ?? [];
  if (blocks.length === 0) throw new Error('it contains no certificate in PEM format');
  try {
    return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch {
    throw new Error('it contains a damaged certificate');
  }
}

function parseKey(text: string): string {
  try {
    createPrivateKey(text);
    return text;
  } catch {
    throw new Error('it contains no unencrypted private key in PEM format');
  }
}

function parseAccessToken(text: string): string {
  if (isTokenSyntax(text)) return text;
  throw new Error(text === '' ? 'it is empty' : 'it is not a token, which is one word that begins with kvorum_');
}
