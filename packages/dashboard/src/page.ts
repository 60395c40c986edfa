/**
 * Serves a built page under `/ui/`. The build has hashed the names of its assets and compressed them.
 *
 * State: the files of the page's directory, read at once, because an upgrade may replace them while the server runs.
 * Invariant: a request only selects among those files, so its path never reaches the file system.
 */
import { readdirSync, readFileSync } from 'node:fs';
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = '/ui/';
const INDEX = 'index.html';
const TEXT = 'text/plain; charset=utf-8';

const CONTENT_TYPES = new Map([
  ['.html', 'text/html; charset=utf-8'],
  ['.js', 'text/javascript; charset=utf-8'],
  ['.css', 'text/css; charset=utf-8'],
  ['.svg', 'image/svg+xml'],
  ['.txt', TEXT],
]);

/** In order of preference. */
const ENCODINGS = [
  { name: 'br', suffix: '.br' },
  { name: 'gzip', suffix: '.gz' },
];

const SECURITY_HEADERS = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
};

/** @internal */
export class Page {
  readonly #files: ReadonlyMap<string, Buffer> | undefined;

  constructor(directory: URL) {
    this.#files = readFiles(fileURLToPath(directory));
  }

  /** Answers a request for which {@link isPageRequest} holds. */
  serve(request: IncomingMessage, response: ServerResponse): void {
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return sendText(response, 405, 'the dashboard accepts only GET and HEAD', { Allow: 'GET, HEAD' });
    const target = pathOf(request);
    // The location is relative, so that it also holds behind a proxy that adds a path prefix.
    if (!target.startsWith(ROOT)) return sendText(response, 302, `see ${ROOT}`, { Location: `.${ROOT}` });

    const files = this.#files;
    if (files === undefined)
      return sendText(response, 500, 'the files of the dashboard cannot be read; reinstall, or run "npm run build"');
    const name = target.slice(ROOT.length) || INDEX;
    const type = CONTENT_TYPES.get(path.extname(name));
    const encoding = ENCODINGS.find((each) => accepts(request, each.name) && files.has(name + each.suffix));
    const body = files.get(name + (encoding?.suffix ?? ''));
    if (type === undefined || body === undefined)
      return sendText(response, 404, `no such file; the dashboard is at ${ROOT}`);

    response.writeHead(200, {
      ...SECURITY_HEADERS,
      'Content-Type': type,
      'Content-Length': body.length,
      'Cache-Control': /-[0-9a-f]{12}\./.test(name) ? 'max-age=31536000, immutable' : 'no-cache',
      Vary: 'Accept-Encoding',
      ...(encoding && { 'Content-Encoding': encoding.name }),
    });
    response.end(body);
  }
}

function readFiles(directory: string): ReadonlyMap<string, Buffer> | undefined {
  try {
    return new Map(readdirSync(directory).map((name) => [name, readFileSync(path.join(directory, name))]));
  } catch {
    return undefined;
  }
}

/** The page that every node serves. @internal */
export function dashboardPage(): Page {
  return new Page(new URL('../dist/bundle/ui/', import.meta.url));
}

/** True for `/ui`, everything under `/ui/` except its API, and a browser's request for `/`. @internal */
export function isPageRequest(request: IncomingMessage): boolean {
  const target = pathOf(request);
  if (target === '/') return request.headers.accept?.includes('text/html') === true;
  return `${target}/`.startsWith(ROOT) && !target.startsWith(`${ROOT}api/`);
}

function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] ?? '';
}

function accepts({ headers }: IncomingMessage, encoding: string): boolean {
  return (headers['accept-encoding'] ?? '').split(',').some((item) => {
    const [name, weight = 'q=1'] = item.split(';').map((part) => part.trim().toLowerCase());
    return name === encoding && Number(weight.slice('q='.length)) > 0;
  });
}

function sendText(response: ServerResponse, status: number, text: string, headers?: OutgoingHttpHeaders): void {
  response.writeHead(status, { ...SECURITY_HEADERS, 'Content-Type': TEXT, 'Cache-Control': 'no-store', ...headers });
  response.end(`${text}\n`);
}
