/** A small S3 server on loopback, whose faults a test chooses. It checks the time of a signature, but not its value. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

const PAGE_KEYS = 1000;

const tag = (name: string, ...content: unknown[]) => `<${name}>${content.join('')}</${name}>`;
const keyTag = (key: string) => tag('Key', key.replaceAll('&', '&amp;').replaceAll('<', '&#x3C;'));

export function refuse(response: ServerResponse, status: number, code: string, message = ''): ServerResponse {
  return response.writeHead(status).end(tag('Error', tag('Code', code), tag('Message', message)));
}

export class MockS3 {
  readonly objects = new Map<string, Buffer>();
  readonly uploads = new Map<string, { key: string; parts: Buffer[] }>();
  readonly env = {
    AWS_ENDPOINT_URL: '',
    AWS_ACCESS_KEY_ID: 'the-id',
    AWS_SECRET_ACCESS_KEY: 'the-secret',
    AWS_SESSION_TOKEN: 'the-token',
  };
  clockOffsetMs = 0;
  /** The access key of each request. */
  readonly signers: string[] = [];
  /** The region in the signature of the latest request. */
  region = '';
  /** As MinIO does, takes the prefix in a listing of uploads for a whole key. */
  listsUploadsByKey = false;
  /** Reads the body of a request. */
  receive: (request: IncomingMessage) => Promise<Buffer> = buffer;
  /** A truthy result means that the fault has dealt with the request. */
  fault: ((operation: string, response: ServerResponse, key: string, query: URLSearchParams) => unknown) | undefined;

  /** Starts a server for the running test. With a certificate it serves HTTPS. */
  static async start(tls?: { cert: string; key: string }): Promise<MockS3> {
    const s3 = new MockS3();
    const server = tls === undefined ? createServer() : https.createServer(tls);
    server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      s3.receive(request).then(
        (body) => s3.#serve(request, body, response),
        () => response.destroy(),
      );
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    s3.env.AWS_ENDPOINT_URL = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return s3;
  }

  #serve({ method, url, headers }: IncomingMessage, body: Buffer, response: ServerResponse): unknown {
    const { pathname, searchParams: query } = new URL(url!, this.env.AWS_ENDPOINT_URL);
    const key = decodeURIComponent(pathname.split('/').slice(2).join('/'));
    const operation = [method, ...['list-type', 'uploads', 'uploadId'].filter((name) => query.has(name))].join(' ');
    const now = new Date(Date.now() + this.clockOffsetMs);
    response.setHeader('date', now.toUTCString());
    const signedMs = Date.parse(String(headers['x-amz-date']).replace(/(....)(..)(.....)(..)/, '$1-$2-$3:$4:'));
    if (Math.abs(signedMs - now.getTime()) > 900_000) return refuse(response, 403, 'RequestTimeTooSkewed');
    this.signers.push(/Credential=([^/]*)/.exec(headers.authorization!)![1]!);
    this.region = headers.authorization!.split('/')[2]!;
    if (this.fault?.(operation, response, key, query)) return;
    const id = query.get('uploadId') ?? randomUUID();
    switch (operation) {
      case 'GET list-type':
        return response.end(this.#page(query.get('prefix')!, Number(query.get('continuation-token'))));
      case 'GET uploads': {
        const prefix = query.get('prefix') ?? '';
        const isListed = (key: string) => (this.listsUploadsByKey && prefix ? key === prefix : key.startsWith(prefix));
        const items = [...this.uploads]
          .filter(([, { key }]) => isListed(key))
          .map(([id, { key }]) => tag('Upload', keyTag(key), tag('UploadId', id)));
        return response.end(tag('ListMultipartUploadsResult', ...items));
      }
      case 'GET': {
        const object = this.objects.get(key);
        if (object === undefined) return refuse(response, 404, 'NoSuchKey');
        const offset = Number(headers.range?.match(/\d+/)?.[0] ?? 0);
        return response.writeHead(offset > 0 ? 206 : 200).end(object.subarray(offset));
      }
      case 'PUT':
        this.objects.set(key, body);
        return response.end();
      case 'DELETE':
        this.objects.delete(key);
        return response.writeHead(204).end();
      case 'POST uploads':
        this.uploads.set(id, { key, parts: [] });
        return response.end(tag('InitiateMultipartUploadResult', tag('UploadId', id)));
    }
    const upload = this.uploads.get(id);
    if (upload === undefined) return refuse(response, 404, 'NoSuchUpload');
    if (method === 'PUT') {
      upload.parts[Number(query.get('partNumber')) - 1] = body;
      return response.writeHead(200, { etag: `"${randomUUID()}"` }).end();
    }
    this.uploads.delete(id);
    if (method === 'DELETE') return response.writeHead(204).end();
    this.objects.set(key, Buffer.concat(upload.parts));
    return response.end(tag('CompleteMultipartUploadResult'));
  }

  #page(prefix: string, first: number): string {
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix)).sort();
    const next = first + PAGE_KEYS;
    const items = keys
      .slice(first, next)
      .map((key) => tag('Contents', keyTag(key), tag('Size', this.objects.get(key)!.length)));
    return tag(
      'ListBucketResult',
      tag('IsTruncated', next < keys.length),
      tag('NextContinuationToken', next),
      ...items,
    );
  }
}
