/** Runs the readers of `import` on a text, without a cluster. */
import { Readable } from 'node:stream';
import type { InputOptions } from '../../src/transfer/options.ts';
import type { Entry } from '../../src/transfer/entry.ts';
import { readEntries } from '../../src/transfer/read-entries.ts';

export async function parse(input: string | Buffer, options: InputOptions = {}, chunkBytes = 65_536) {
  const bytes = Buffer.from(input);
  const chunks = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) chunks.push(bytes.subarray(at, at + chunkBytes));
  const entries: Entry[] = [];
  const sink = { add: (entry: Entry) => void entries.push(entry), flush: () => Promise.resolve() };
  const parsed = await readEntries(Readable.from(chunks), options, sink);
  const pairs = entries.map(({ key, value }) => [Buffer.from(key).toString(), Buffer.from(value).toString()]);
  return { ...parsed, entries, pairs };
}
