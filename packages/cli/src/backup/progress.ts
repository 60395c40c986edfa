const MEBIBYTE = 1024 * 1024;

/** Passes a stream on, and reports each mebibyte of it. */
export async function* withProgress(
  chunks: AsyncIterable<Uint8Array>,
  step: string,
  onProgress: (text: string) => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes % MEBIBYTE < chunk.length) onProgress(`${step}: ${Math.floor(bytes / MEBIBYTE)} MiB`);
    yield chunk;
  }
}
