/** Lets the administrative commands, which read no script, name a key or prefix that is not text. Stateless. */
import { Option } from 'commander';

export interface EscapesFlag {
  readonly escapes?: boolean;
}

export function escapesOption(): Option {
  return new Option('-e, --escapes', 'read \\xHH in a key or prefix as one byte, as listings show it');
}

export function keyBytesOf(argument: string, { escapes }: EscapesFlag): Uint8Array {
  // The digits of the escapes are at the odd indexes.
  const parts = escapes ? argument.split(/\\x([\da-fA-F]{2})/) : [argument];
  return new Uint8Array(Buffer.concat(parts.map((part, at) => Buffer.from(part, at % 2 === 1 ? 'hex' : 'utf8'))));
}
