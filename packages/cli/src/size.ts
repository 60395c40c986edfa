/**
 * Sizes in arguments and in output. A unit is required, because "--size 500" would mean bytes to some and megabytes to others.
 */
import { showBytes } from './show-bytes.ts';
import type { Word } from './words.ts';
import { UsageError } from './words.ts';

const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Parses "512MiB" or "1.5GB" into whole bytes. `name` is the flag, for the message. */
export function parseSize(name: string, { text, bytes }: Word, min: number, max: number): number {
  const refuse = (rule: string): UsageError =>
    new UsageError(`${name} ${rule}, not "${showBytes(bytes)}"; nothing was applied`);
  const [, number, prefix, binary] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i)?)?b$/i.exec(text) ?? [];
  if (number === undefined) throw refuse('is a size with a unit, such as 512MiB, 2GiB or 10GB');
  const size = Math.round(Number(number) * (binary ? 1024 : 1000) ** 'bkmgt'.indexOf(prefix?.toLowerCase() ?? 'b'));
  if (size < min || size > max) throw refuse(`must be from ${showSize(min)} to ${showSize(max)}`);
  return size;
}

export function showSize(bytes: number): string {
  const power = units.findLastIndex((_unit, i) => i === 0 || bytes >= 1024 ** i);
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${units[power]}`;
}
