/** `npm run site:serve`: serves the finished site on loopback, below the base path that it was built for. */
import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { foldersIn } from './folders.ts';

const HOST = '127.0.0.1';
const USAGE = 'Usage: npm run site:serve [-- --port N]. Without --port, the system chooses a free port.';
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css',
  '.js': 'text/javascript',
  '.json': 'application/json',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
  '.woff2': 'font/woff2',
};

const { html, baseFile } = foldersIn();
if (!existsSync(baseFile)) fail('there is no site yet; build it with "npm run site"');
const base = readFileSync(baseFile, 'utf8');

const server = createServer((request, response) => void answer(request, response));
server.on('error', ({ message }) => fail(`${message}; choose another --port, or leave it out`));
server.listen(portOfArguments(), HOST, () => {
  const { port } = server.address() as AddressInfo;
  process.stdout.write(`The site is at http://${HOST}:${port}${base}\nCtrl-C stops this server.\n`);
});

async function answer({ url = '/' }: IncomingMessage, response: ServerResponse): Promise<void> {
  try {
    const file = fileOf(url);
    const content = await readFile(file);
    response.writeHead(200, { 'content-type': TYPES[path.extname(file)] ?? 'application/octet-stream' });
    response.end(content);
  } catch {
    response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8' });
    response.end(`There is no such page. The site is at ${base}\n`);
  }
}

/** Throws for a URL that is malformed or outside the site. */
function fileOf(url: string): string {
  const pathname = decodeURIComponent(new URL(url, `http://${HOST}`).pathname).replace(/\/$/, '/index.html');
  const file = path.join(html, pathname.slice(base.length));
  if (!pathname.startsWith(base) || !file.startsWith(html + path.sep)) throw new Error('outside the site');
  return file;
}

function portOfArguments(): number {
  try {
    const { port } = parseArgs({ options: { port: { type: 'string', short: 'p', default: '0' } } }).values;
    if (/^\d{1,5}$/.test(port) && Number(port) <= 65_535) return Number(port);
    return fail('--port must be a number from 0 to 65535');
  } catch (error) {
    return fail(`${(error as Error).message}\n${USAGE}`);
  }
}

function fail(message: string): never {
  process.stderr.write(`error: ${message}\n`);
  process.exit(1);
}
