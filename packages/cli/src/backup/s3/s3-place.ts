/** A path in an S3 bucket as a place for backups. */
import * as sdk from '@aws-sdk/client-s3';
import { KvorumError } from '@kvorum/common';
import type { Environment } from '../../text/style.ts';
import { NAME_START, parseName } from '../names.ts';
import type { Place, StoredFile, UnfinishedWrite } from '../place.ts';
import { MissingFile } from '../place.ts';
import { Agents } from './agents.ts';
import { chooseCredentialSource } from './credential-source.ts';
import { withProfileSettings } from './profile.ts';
import type { Patience } from './s3-client.ts';
import { S3Client } from './s3-client.ts';
import type { S3Settings } from './settings.ts';
import { readS3Settings } from './settings.ts';
import { upload } from './upload.ts';

/** A listing tells only when an upload began, so this is longer than a backup takes. */
const STALE_AFTER_MS = 86_400_000;
const PAGES_MAX = 1000;

const LIST_OBJECTS = { verb: 'list', result: 'ListBucketResult' } as const;
const LIST_UPLOADS = { verb: 'list', result: 'ListMultipartUploadsResult' } as const;

type Keyed = Pick<sdk.MultipartUpload, 'Key'>;
/** `next` has the fields that ask for the next page. */
type Page<Item> = [items: Item[] | undefined, isTruncated: boolean | undefined, next: object];

export class S3Place implements Place {
  readonly #settings: S3Settings;
  readonly #client: S3Client;

  static async open(url: string, env: Environment, patience: Patience, allowsInstanceRole = false): Promise<S3Place> {
    return new S3Place(url, await withProfileSettings(env), patience, allowsInstanceRole);
  }

  constructor(url: string, env: Environment, patience: Patience, allowsInstanceRole = false) {
    this.#settings = readS3Settings(url, env);
    const { region } = this.#settings;
    const agents = new Agents(env);
    const source = chooseCredentialSource(env, { region, timeoutMs: patience.timeoutMs, allowsInstanceRole, agents });
    this.#client = new S3Client(this.#settings, source, agents, patience);
  }

  locate(name: string): string {
    return this.#settings.location + name;
  }

  async list(): Promise<StoredFile[]> {
    const { Bucket, Key: Prefix } = this.#client.objectOf(NAME_START);
    const objects = await this.#collect(async (markers) => {
      const command = new sdk.ListObjectsV2Command({ Bucket, Prefix, Delimiter: '/', ...markers });
      const page = await this.#client.call(command, LIST_OBJECTS);
      return [page.Contents, page.IsTruncated, { ContinuationToken: page.NextContinuationToken }];
    });
    return objects.map(([name, { Size, ETag, LastModified }]) => ({
      name,
      stamp: [Size, ETag, LastModified?.getTime()].join(' '),
    }));
  }

  async listUnfinished(): Promise<UnfinishedWrite[]> {
    const uploads = await this.#uploads(this.#settings.prefix + NAME_START);
    // MinIO takes a prefix for a whole key, and lists other uploads only if there is no prefix.
    return uploads.length > 0 ? uploads : this.#uploads().catch(noneIfRefused);
  }

  read(name: string): AsyncIterable<Uint8Array> {
    return this.#client.download(name);
  }

  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return upload(this.#client, name, chunks);
  }

  async remove(name: string): Promise<void> {
    const command = new sdk.DeleteObjectCommand(this.#client.objectOf(name));
    await this.#client.call(command, { verb: 'delete', name }).catch(ignoreIfMissing);
  }

  async #abort(name: string, UploadId: string | undefined): Promise<void> {
    const command = new sdk.AbortMultipartUploadCommand({ ...this.#client.objectOf(name), UploadId });
    await this.#client.call(command, { verb: 'delete', name }).catch(ignoreIfMissing);
  }

  /** Returns only the uploads of backups that lie directly in the place. Without `Prefix`, it lists the bucket. */
  async #uploads(Prefix?: string): Promise<UnfinishedWrite[]> {
    const uploads = await this.#collect(async (markers) => {
      const command = new sdk.ListMultipartUploadsCommand({ Bucket: this.#settings.bucket, Prefix, ...markers });
      const page = await this.#client.call(command, LIST_UPLOADS);
      return [
        page.Uploads,
        page.IsTruncated,
        { KeyMarker: page.NextKeyMarker, UploadIdMarker: page.NextUploadIdMarker },
      ];
    });
    return uploads
      .filter(([name]) => parseName(name) !== undefined)
      .map(([name, { Initiated, UploadId }]) => ({
        name,
        isStale: this.#client.storeTimeMs - Number(Initiated) > STALE_AFTER_MS,
        discard: () => this.#abort(name, UploadId),
      }));
  }

  /** Returns the place's items of all pages, each name once. */
  async #collect<Item extends Keyed>(read: (markers: object) => Promise<Page<Item>>): Promise<[string, Item][]> {
    const { prefix, location } = this.#settings;
    const found = new Map<string, Item>();
    let markers = {};
    for (let count = 0; count < PAGES_MAX; count += 1) {
      const [items = [], isTruncated, next] = await read(markers);
      for (const item of items)
        if (item.Key?.startsWith(prefix + NAME_START)) found.set(item.Key.slice(prefix.length), item);
      if (!isTruncated) return [...found];
      markers = next;
    }
    throw new KvorumError('limit-exceeded', `the listing of ${location} has over ${PAGES_MAX} pages; use another path`);
  }
}

function ignoreIfMissing(error: unknown): void {
  if (!(error instanceof MissingFile)) throw error;
}

/** A store may confine the credentials to the place, and then refuses a listing of the whole bucket. */
function noneIfRefused(error: unknown): UnfinishedWrite[] {
  if (error instanceof KvorumError && error.code !== 'unavailable' && error.code !== 'cancelled') return [];
  throw error;
}
