/** `kvorum playground`: serves or writes the page that scripts/bundle/playground.js has built beside this program. */
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { brotliDecompressSync } from 'node:zlib';
import { Command, InvalidArgumentError, Option } from 'commander';
import { terminalOutput } from '../cli/console.ts';
import { outputFile } from '../cli/flag-values.ts';
import { lessons } from './lessons.ts';

const HOST = '127.0.0.1';
const MORE = `
The page runs the production node and client in the simulator, and needs no network.
"kvorum simulate --link URL" replays a link from it with all checkers.
`;

const command = new Command('kvorum playground')
  .description(
    `Serves a page on which you break a simulated cluster with the mouse, compare protocols, and follow ${lessons.length} lessons.`,
  )
  .addOption(
    new Option('-p, --port <n>', `port on ${HOST} (default: a free one)`).argParser(portNumber).conflicts('out'),
  )
  .option('--out <file>', 'write the page to this HTML file instead of serving it', outputFile)
  .allowExcessArguments(false)
  .addHelpText('after', MORE);
const { port = 0, out } = command.parse().opts<{ port?: number; out?: string }>();
const page = brotliDecompressSync(readFileSync(new URL('playground.html.br', import.meta.url)));
const output = terminalOutput();

if (out === undefined) serve();
else write(out);

function write(file: string): void {
  try {
    writeFileSync(file, page);
  } catch (error) {
    command.error(`error: --out: ${(error as Error).message}; choose another file`);
  }
  output.print([`wrote ${file}; open it in a browser`]);
}

function serve(): void {
  const server = createServer(({ method, url = '' }, response) => {
    const isPage = (method === 'GET' || method === 'HEAD') && url.split('?')[0] === '/';
    response.writeHead(isPage ? 200 : 404, {
      'content-type': `text/${isPage ? 'html' : 'plain'}; charset=utf-8`,
      'cache-control': 'no-cache',
    });
    response.end(isPage ? page : 'The playground is at /\n');
  });
  server.on('error', ({ message }) => command.error(`error: ${message}; choose another --port, or leave it out`));
  server.listen(port, HOST, () => {
    output.print([
      `The playground is at http://${HOST}:${(server.address() as AddressInfo).port}/`,
      'Ctrl-C stops this server. An open page keeps working.',
    ]);
  });
}

function portNumber(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('It is a number from 0 to 65535.');
}
