/**
 * Sends and retries the requests to one bucket. Each attempt gets its own client of AWS's SDK, which addresses, signs
 * and parses it.
 *
 * State: the offset of the store's clock, and the style of URL that the store accepts. Signatures use the store's
 * clock, because S3 refuses those of a wrong one.
 */
import { Readable } from 'node:stream';
import * as sdk from '@aws-sdk/client-s3';
import type { Command } from '@smithy/core/client';
import type { HttpRequest } from '@smithy/core/protocols';
import { KvorumError } from '@kvorum/common';
import { pause } from '../pause.ts';
import { MissingFile } from '../place.ts';
import type { Agents } from './agents.ts';
import { CredentialCache } from './credential-cache.ts';
import type { CredentialSource } from './credential-source.ts';
import type { Reply } from './http.ts';
import { exchange, serverOf, textOf } from './http.ts';
import type { ErrorFields } from './refusal.ts';
import { needsVirtualHost, refusalOf } from './refusal.ts';
import { sdkClientOf } from './sdk-config.ts';
import type { S3Settings } from './settings.ts';

const ATTEMPTS_MAX = 4;
/** A store may be silent for this many times --timeout, since it is farther away than the cluster. */
const SILENCE_TIMEOUTS = 3;
const SILENCE_MS_MAX = 3_600_000;
const FIRST_PAUSE_MS = 500;
const SKEW_MS_MAX = 60_000;
const NOT_S3 = 'the reply is not that of an S3 server; check AWS_ENDPOINT_URL';

export interface Patience {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

type Input = sdk.ServiceInputTypes;
type Output = sdk.ServiceOutputTypes;
type S3Command<I extends Input, O extends Output> = Command<I, O, sdk.S3ClientResolvedConfig, Input, Output>;

interface S3Request {
  readonly verb: 'list' | 'read' | 'write' | 'delete';
  /** The file within the place, for messages. */
  readonly name?: string;
  /** Is told how much of the body the current attempt has sent. */
  readonly onProgress?: (bytes: number) => void;
  /** The element that a successful reply holds. The SDK would take any page for an empty result. */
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
  #needsVirtualHost = false;
  /** Names the server of the latest request, and any proxy. */
  #route = '';

  constructor(settings: S3Settings, source: CredentialSource, agents: Agents, patience: Patience) {
    this.#settings = settings;
    this.#agents = agents;
    this.#patience = patience;
    this.#silenceMs = Math.min(SILENCE_TIMEOUTS * patience.timeoutMs, SILENCE_MS_MAX);
    this.#credentials = new CredentialCache(source, this.#silenceMs, () => this.storeTimeMs);
  }

  get storeTimeMs(): number {
    return Date.now() + this.#clockOffsetMs;
  }

  /** The fields of a command's input that name a file of the place. */
  objectOf(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#settings.bucket, Key: this.#settings.prefix + name };
  }

  async call<I extends Input, O extends Output>(command: S3Command<I, O>, request: S3Request): Promise<O> {
    let isReplyLost = false;
    try {
      for (let attempt = 1; ; attempt += 1) {
        try {
          return await this.#send(command, request);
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
    const request = { verb: 'read', name } as const;
    for (let attempt = 1; ; attempt += 1) {
      const rest = offset === 0 ? {} : { Range: `bytes=${offset}-`, IfMatch: etag };
      const command = new sdk.GetObjectCommand({ ...this.objectOf(name), ...rest });
      try {
        const { Body, ETag, $metadata } = await this.#send(command, request);
        etag = ETag;
        const ignoresRange = offset > 0 && $metadata.httpStatusCode !== 206;
        for await (const chunk of Body as AsyncIterable<Buffer>) {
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

  /** Sends again after correcting the style of the URL, the clock or the credentials. */
  async #send<I extends Input, O extends Output>(
    command: S3Command<I, O>,
    request: S3Request,
    maySendAgain = true,
  ): Promise<O> {
    const { verb, signal = this.#patience.signal } = request;
    const { region } = this.#settings;
    const credentials = await this.#credentials.get(signal);
    const systemClockOffset = this.#clockOffsetMs;
    const isVirtualHost = this.#needsVirtualHost;
    let reply: Reply | undefined;
    const handle = async (message: HttpRequest) => {
      reply = await this.#exchange(request, message, signal);
      return { response: { ...reply } };
    };
    const config = {
      credentials,
      systemClockOffset,
      requestHandler: { handle },
      ...(isVirtualHost && { forcePathStyle: false }),
    };
    try {
      return await sdkClientOf(this.#settings, config).send(command);
    } catch (error) {
      if (reply === undefined) throw error;
      const isServiceError = error instanceof sdk.S3ServiceException;
      if (!isServiceError && reply.statusCode < 300) throw new Error(NOT_S3, { cause: error });
      const fields: ErrorFields = isServiceError ? error : {};
      if (!isVirtualHost && needsVirtualHost(fields)) {
        this.#needsVirtualHost = true;
        return this.#send(command, request, maySendAgain);
      }
      const attempt = { what: this.#failed(request), verb, region, credentials, source: this.#credentials.source.name };
      const refusal = refusalOf(attempt, reply, fields);
      if (!maySendAgain) throw refusal;
      if (Math.abs(this.#clockOffsetMs - systemClockOffset) > SKEW_MS_MAX) return this.#send(command, request, false);
      if (!(refusal instanceof KvorumError) || refusal.code !== 'forbidden') throw refusal;
      const hasOthers = await this.#credentials.replace(credentials, signal).catch((failure: unknown) => {
        // AccessDenied may mean a revoked session, but usually means permissions that new credentials would lack too.
        throw fields.Code === 'AccessDenied' ? refusal : failure;
      });
      if (hasOthers) return this.#send(command, request, false);
      throw refusal;
    }
  }

  /** Reads any reply but a download whole, since the SDK would not limit its length. */
  async #exchange({ verb, result, onProgress }: S3Request, message: HttpRequest, signal: AbortSignal): Promise<Reply> {
    this.#route = this.#agents.describeRoute(serverOf(message));
    const reply = await exchange(message, { agents: this.#agents, silenceMs: this.#silenceMs, signal, onProgress });
    const storeTimeMs = Date.parse(reply.headers.date ?? '');
    if (!Number.isNaN(storeTimeMs)) this.#clockOffsetMs = storeTimeMs - Date.now();
    const isSuccess = reply.statusCode < 300;
    // The SDK would fail a download for any header that it cannot parse.
    if (isSuccess && verb === 'read') return { ...reply, headers: { etag: reply.headers.etag ?? '*' } };
    // The completion of an upload can fail after its status 200 was sent. The SDK sees that only if no space follows.
    const text = (await textOf(reply)).trim();
    if (isSuccess && result !== undefined && !new RegExp(`<(?:${result}|Error)\\b`).test(text)) throw new Error(NOT_S3);
    return { ...reply, body: Readable.from([Buffer.from(text)]) };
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
    const remedy = /SELF_SIGNED|UNABLE_TO/.test(code)
      ? '; name a private CA in AWS_CA_BUNDLE or NODE_EXTRA_CA_CERTS'
      : '';
    return new KvorumError(
      'unavailable',
      `${this.#failed(request)} at ${this.#route}: ${message.trim() || code}${remedy}`,
    );
  }

  #failed({ verb, name = '' }: S3Request): string {
    return `cannot ${verb} ${this.#settings.location}${name}`;
  }
}

function isRefusal(error: unknown): error is KvorumError | MissingFile {
  return error instanceof KvorumError || error instanceof MissingFile;
}
