/** Sizes in the arguments of calls. */
import { readSize } from '@kvorum/common/internal';
import { badArgument, checkInteger } from './arguments.ts';

/** Returns the bytes of a size, which is a number of bytes or a text such as "16G". */
export function checkSize(name: string, size: number | string, min: number, max: number): number {
  const bytes = typeof size === 'string' ? readSize(size) : size;
  if (bytes === undefined) throw badArgument(`${name} must be an integer, or a size with a unit such as "16GiB"`, size);
  return checkInteger(name, bytes, min, max);
}
