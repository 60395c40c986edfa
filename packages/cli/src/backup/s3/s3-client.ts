/**
 * Signs, sends and retries the requests to one bucket.
 *
 * State: the offset of the store's clock, and the bucket's URL in the style that the store accepts. Signatures use the
 * store's clock, because S3 refuses those of a wrong one.
 */
import { createHash } from 'node:crypto';
import { AwsV4Signer } from 'aws4fetch';
import { KvorumError } from '@kvorum/common';
import { pause } from '../pause.ts';
import { MissingFile } from '../place.ts';
import type { Agents } from './agents.ts';
import { CredentialCache } from './credential-cache.ts';
import type { CredentialSource } from './credentials.ts';
import type { Reply } from './http.ts';
import { exchange, textOf } from './http.ts';
import type { Attempt } from './refusal.ts';
import { needsVirtualHost, refusalOf } from './refusal.ts';
import type { S3Settings } from './settings.ts';
import type { Xml } from './xml.ts';
import { elementsOf, fieldOf, parseReply } from './xml.ts';

const ATTEMPTS_MAX = 4;
/** A store may be silent for this many times --timeout, since it is farther away than the cluster. */
const SILENCE_TIMEOUTS = 3;
const SILENCE_MS_MAX = 3_600_000;
const FIRST_PAUSE_MS = 500;
const SKEW_MS_MAX = 60_000;

export interface Patience {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The file within the place. Without it, the request is about the bucket. */
  readonly name?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Is told how much of the body the current attempt has sent. */
  readonly onProgress?: (bytes: number) => void;
  /** The element that a successful reply holds. */
  readonly result?: string;
  /** The request makes an object appear, so its outcome is unknown if a reply is lost. */
  readonly publishes?: boolean;
  /** Replaces the client's signal. */
  readonly signal?: AbortSignal;
}

export class S3Client {
  readonly #settings: S3Settings;
  readonly #patience: Patience;
  readonly #silenceMs: number;
  readonly #credentials: CredentialCache;
  readonly #agents: Agents;
  #clockOffsetMs = 0;
  #bucketUrl: string;

  constructor(settings: S3Settings, source: CredentialSource, agents: Agents, patience: Patience) {
    this.#settings = settings;
    this.#bucketUrl = settings.bucketUrl;
    this.#agents = agents;
    this.#patience = patience;
    this.#silenceMs = Math.min(SILENCE_TIMEOUTS * patience.timeoutMs, SILENCE_MS_MAX);
    this.#credentials = new CredentialCache(source, this.#silenceMs, () => this.storeTimeMs);
  }

  get storeTimeMs(): number {
    return Date.now() + this.#clockOffsetMs;
  }

  async call(request: S3Request): Promise<{ xml: Xml; etag: string }> {
    let isReplyLost = false;
    try {
      for (let attempt = 1; ; attempt += 1) {
        try {
          return await this.#callOnce(request);
        } catch (error) {
          isReplyLost ||= !isRefusal(error) && (error as NodeJS.ErrnoException).syscall !== 'connect';
          await this.#backOff(request, attempt, error);
        }
      }
    } catch (cause) {
      if (!request.publishes || !isReplyLost || !(cause instanceof KvorumError)) throw cause;
      throw new KvorumError(cause.code, `${cause.detail}; the object may exist`, { cause, outcome: 'unknown' });
    }
  }

  /** Continues where a connection broke off. */
  async *download(name: string): AsyncGenerator<Uint8Array, void, undefined> {
    let offset = 0;
    let etag: string | undefined;
    for (let attempt = 1; ; attempt += 1) {
      const headers = offset === 0 ? {} : { range: `bytes=${offset}-`, 'if-match': etag ?? '*' };
      const request: S3Request = { method: 'GET', name, headers };
      try {
        const { reply } = await this.#send(request);
        etag = reply.headers.etag;
        const ignoresRange = offset > 0 && reply.status !== 206;
        for await (const chunk of reply.body) {
          if (ignoresRange) throw new Error('the download broke off, and the server cannot resume it');
          offset += chunk.length;
          attempt = 1;
          yield chunk;
        }
        return;
      } catch (error) {
        await this.#backOff(request, attempt, error);
      }
    }
  }

  async #callOnce(request: S3Request): Promise<{ xml: Xml; etag: string }> {
    const { reply, attempt } = await this.#send(request);
    const xml = parseReply(await textOf(reply));
    // The completion of an upload can fail after its status 200 was sent.
    if (elementsOf(xml, 'Error').length > 0) throw refusalOf(attempt, reply, xml);
    if (request.result !== undefined && elementsOf(xml, request.result).length === 0)
      throw new Error('the reply is not that of an S3 server; check AWS_ENDPOINT_URL');
    return { xml, etag: reply.headers.etag ?? '' };
  }

  /** Rejects unless the status means success. Sends again after correcting the URL, the clock or the credentials. */
  async #send(request: S3Request, maySendAgain = true): Promise<{ reply: Reply; attempt: Attempt }> {
    const { method, body, signal = this.#patience.signal } = request;
    const { region, virtualHostUrl } = this.#settings;
    const credentials = await this.#credentials.get(signal);
    const attempt = { what: this.#failed(request), method, region, credentials, source: this.#credentials.source.name };
    const usedOffsetMs = this.#clockOffsetMs;
    const usedBucketUrl = this.#bucketUrl;
    const { url, headers } = await new AwsV4Signer({
      ...credentials,
      service: 's3',
      region,
      method,
      url: this.#urlOf(request),
      // Buckets with Object Lock require this checksum.
      headers: { ...request.headers, ...(body && { 'content-md5': createHash('md5').update(body).digest('base64') }) },
      datetime: new Date(this.storeTimeMs).toISOString().replaceAll(/[-:]|\.\d+/g, ''),
    }).sign();
    const agent = this.#agents.agentFor(url, this.#silenceMs, signal);
    const reply = await exchange(
      url,
      { method, headers: Object.fromEntries(headers), agent, signal },
      body,
      this.#silenceMs,
      request.onProgress,
    );
    const storeTimeMs = Date.parse(reply.headers.date ?? '');
    if (!Number.isNaN(storeTimeMs)) this.#clockOffsetMs = storeTimeMs - Date.now();
    if (reply.status < 300) return { reply, attempt };
    const xml = parseReply(await textOf(reply));
    if (needsVirtualHost(xml) && virtualHostUrl !== undefined && virtualHostUrl !== usedBucketUrl) {
      this.#bucketUrl = virtualHostUrl;
      return this.#send(request, maySendAgain);
    }
    const refusal = refusalOf(attempt, reply, xml);
    if (!maySendAgain) throw refusal;
    if (Math.abs(this.#clockOffsetMs - usedOffsetMs) > SKEW_MS_MAX) return this.#send(request, false);
    if (!(refusal instanceof KvorumError) || refusal.code !== 'forbidden') throw refusal;
    const hasOthers = await this.#credentials.replace(credentials, signal).catch((error: unknown) => {
      // AccessDenied may mean a revoked session, but usually means permissions that new credentials would lack too.
      throw fieldOf(xml, 'Code') === 'AccessDenied' ? refusal : error;
    });
    if (hasOthers) return this.#send(request, false);
    throw refusal;
  }

  /** Waits for the next attempt, or throws if there is to be none. */
  async #backOff(request: S3Request, attempt: number, cause: unknown): Promise<void> {
    const { signal = this.#patience.signal } = request;
    if (!signal.aborted) {
      const error = isRefusal(cause) ? cause : this.#unreachable(request, cause as NodeJS.ErrnoException);
      if (attempt >= ATTEMPTS_MAX || !(error instanceof KvorumError) || error.code !== 'unavailable') throw error;
      await pause(Math.min(FIRST_PAUSE_MS * 2 ** (attempt - 1), this.#patience.timeoutMs), signal);
    }
    if (signal.aborted) throw new KvorumError('cancelled', 'it was cancelled');
  }

  #unreachable(request: S3Request, { code = '', message }: NodeJS.ErrnoException): KvorumError {
    const route = this.#agents.describeRoute(new URL(this.#bucketUrl));
    const remedy = /SELF_SIGNED|UNABLE_TO/.test(code)
      ? '; name a private CA in AWS_CA_BUNDLE or NODE_EXTRA_CA_CERTS'
      : '';
    return new KvorumError('unavailable', `${this.#failed(request)} at ${route}: ${message.trim() || code}${remedy}`);
  }

  #failed({ method, name }: S3Request): string {
    const verb = { GET: name === undefined ? 'list' : 'read', PUT: 'write', POST: 'write', DELETE: 'delete' }[method];
    return `cannot ${verb} ${this.#settings.location}${name ?? ''}`;
  }

  #urlOf({ name, query = {} }: S3Request): string {
    const { prefix } = this.#settings;
    const path = name === undefined ? '' : `/${prefix}${name}`.split('/').map(encode).join('/');
    const search = Object.entries(query).map(([key, value]) => `${key}=${encode(value)}`);
    return `${this.#bucketUrl}${path}${search.length > 0 ? '?' : ''}${search.join('&')}`;
  }
}

function isRefusal(error: unknown): error is KvorumError | MissingFile {
  return error instanceof KvorumError || error instanceof MissingFile;
}

/** Encodes as the signature does, so that the server signs the same text. */
function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);
}
