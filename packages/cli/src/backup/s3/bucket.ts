/** A path in an S3 bucket as a place for backups. */
import { KvorumError } from '@kvorum/common';
import type { Environment } from '../../text/style.ts';
import { NAME_START, parseName } from '../names.ts';
import type { Place, StoredFile, UnfinishedWrite } from '../place.ts';
import { MissingFile } from '../place.ts';
import { Agents } from './agents.ts';
import { chooseCredentialSource, withProfileSettings } from './credential-source.ts';
import type { Patience } from './s3-client.ts';
import { S3Client } from './s3-client.ts';
import type { S3Settings } from './settings.ts';
import { readS3Settings } from './settings.ts';
import { upload } from './upload.ts';
import type { Xml } from './xml.ts';
import { elementsOf, fieldOf } from './xml.ts';

/** A listing tells only when an upload began, so this is longer than a backup takes. */
const STALE_AFTER_MS = 86_400_000;
const PAGES_MAX = 1000;

type Item = [name: string, xml: Xml];

interface Listing {
  readonly query: Readonly<Record<string, string>>;
  readonly result: string;
  readonly item: string;
  /** The parameters that ask for the next page, each with the field that holds its value. */
  readonly markers: Readonly<Record<string, string>>;
}

const OBJECTS: Listing = {
  query: { 'list-type': '2', delimiter: '/' },
  result: 'ListBucketResult',
  item: 'Contents',
  markers: { 'continuation-token': 'NextContinuationToken' },
};

const UPLOADS: Listing = {
  query: { uploads: '' },
  result: 'ListMultipartUploadsResult',
  item: 'Upload',
  markers: { 'key-marker': 'NextKeyMarker', 'upload-id-marker': 'NextUploadIdMarker' },
};

export class Bucket implements Place {
  readonly #settings: S3Settings;
  readonly #client: S3Client;

  static async open(url: string, env: Environment, patience: Patience, allowsInstanceRole = false): Promise<Bucket> {
    return new Bucket(url, await withProfileSettings(env), patience, allowsInstanceRole);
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
    return (await this.#items(OBJECTS, this.#settings.prefix + NAME_START)).map(([name, xml]) => ({
      name,
      stamp: ['Size', 'ETag', 'LastModified'].map((field) => fieldOf(xml, field)).join(' '),
    }));
  }

  async listUnfinished(): Promise<UnfinishedWrite[]> {
    let uploads = await this.#uploads(this.#settings.prefix + NAME_START);
    // MinIO takes a prefix for a whole key, and lists other uploads only if there is no prefix.
    if (uploads.length === 0) uploads = await this.#uploads().catch(noneIfRefused);
    return uploads.map(([name, xml]) => ({
      name,
      isStale: this.#client.storeTimeMs - Date.parse(fieldOf(xml, 'Initiated')) > STALE_AFTER_MS,
      discard: () => this.#delete(name, { uploadId: fieldOf(xml, 'UploadId') }),
    }));
  }

  read(name: string): AsyncIterable<Uint8Array> {
    return this.#client.download(name);
  }

  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return upload(this.#client, name, chunks);
  }

  remove(name: string): Promise<void> {
    return this.#delete(name, {});
  }

  async #delete(name: string, query: Readonly<Record<string, string>>): Promise<void> {
    await this.#client.call({ method: 'DELETE', name, query }).catch((error: unknown) => {
      if (!(error instanceof MissingFile)) throw error;
    });
  }

  /** Returns only the uploads of backups that lie directly in the place. */
  async #uploads(keyPrefix?: string): Promise<Item[]> {
    return (await this.#items(UPLOADS, keyPrefix)).filter(([name]) => parseName(name) !== undefined);
  }

  /** Returns the place's items of all pages, each name once. Without `keyPrefix`, it reads through the whole bucket. */
  async #items(listing: Listing, keyPrefix: string | undefined): Promise<Item[]> {
    const { prefix, location } = this.#settings;
    const query: Record<string, string> = { ...listing.query, ...(keyPrefix !== undefined && { prefix: keyPrefix }) };
    const items = new Map<string, Xml>();
    for (let page = 0; page < PAGES_MAX; page += 1) {
      const { xml } = await this.#client.call({ method: 'GET', query, result: listing.result });
      for (const item of elementsOf(xml, listing.item)) {
        const key = fieldOf(item, 'Key');
        if (key.startsWith(prefix + NAME_START)) items.set(key.slice(prefix.length), item);
      }
      if (fieldOf(xml, 'IsTruncated') !== 'true') return [...items];
      for (const [parameter, field] of Object.entries(listing.markers)) query[parameter] = fieldOf(xml, field);
    }
    throw new KvorumError('limit-exceeded', `the listing of ${location} has over ${PAGES_MAX} pages; use another path`);
  }
}

/** A store may confine the credentials to the place, and then refuses a listing of the whole bucket. */
function noneIfRefused(error: unknown): Item[] {
  if (error instanceof KvorumError && error.code !== 'unavailable' && error.code !== 'cancelled') return [];
  throw error;
}
