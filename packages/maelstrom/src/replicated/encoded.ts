/** Converts Kvorum's binary encoding to base64, for use in JSON messages. */
import { Writer } from '@kvorum/common';

export function encoded(write: (writer: Writer) => void): string {
  const writer = new Writer();
  write(writer);
  return Buffer.from(writer.finish()).toString('base64');
}
