/** Reads the page's embedded data, which is JSON, compressed with gzip and encoded as base64. */
import { element } from './canvas.ts';

export async function readData(): Promise<unknown> {
  const packed = Uint8Array.from(atob(element('data').textContent ?? ''), (character) => character.charCodeAt(0));
  const plain = new Blob([packed]).stream().pipeThrough(new DecompressionStream('gzip'));
  return JSON.parse(await new Response(plain).text());
}
