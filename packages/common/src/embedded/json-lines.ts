/** Sends and receives single lines of JSON on a socket whose two ends take turns. */

/** The part of a Node.js socket that is used. */
export interface LineStream {
  readonly destroyed: boolean;
  on(event: 'data' | 'close', listener: (chunk: Uint8Array) => void): unknown;
  off(event: 'data' | 'close', listener: (chunk: Uint8Array) => void): unknown;
  write(text: string): unknown;
  destroy(): unknown;
}

/** Bounds what a stranger can make this process keep. */
const LINE_LENGTH_MAX = 1024;

export function sendLine(stream: LineStream, message: object): void {
  if (!stream.destroyed) stream.write(`${JSON.stringify(message)}\n`);
}

/**
 * Calls `done` once, with the next message, which must be ASCII. If the stream closes or sends anything but one object,
 * it is destroyed, and `done` gets undefined. Afterwards the stream can carry another protocol.
 */
export function readLine<Message>(stream: LineStream, done: (message: Partial<Message> | undefined) => void): void {
  let text = '';
  const finish = (message: object | undefined): void => {
    stream.off('data', onData);
    stream.off('close', onClose);
    if (message === undefined) stream.destroy();
    done(message);
  };
  const onClose = (): void => finish(undefined);
  const onData = (chunk: Uint8Array): void => {
    if (text.length + chunk.length > LINE_LENGTH_MAX) return finish(undefined);
    text += String.fromCharCode(...chunk);
    if (text.includes('\n')) finish(parseObject(text));
  };
  if (stream.destroyed) return done(undefined);
  stream.on('data', onData);
  stream.on('close', onClose);
}

function parseObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
