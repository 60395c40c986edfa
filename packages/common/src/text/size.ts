/**
 * Sizes as operators write them. A unit is required, because "500" would mean bytes to some and megabytes to others.
 */

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/**
 * Returns the whole bytes of a size, or undefined for other text. "G", "Gi" and "GiB" are binary, and only "GB" is
 * decimal. Case is ignored. @internal
 */
export function readSize(text: string): number | undefined {
  const [, number, prefix = 'b', suffix] = /^(\d+(?:\.\d+)?) ?(?:b|([kmgtp])(i?b?))$/.exec(text.toLowerCase()) ?? [];
  if (number === undefined) return undefined;
  const base = suffix === 'b' ? 1000 : 1024;
  return Math.round(Number(number) * base ** 'bkmgtp'.indexOf(prefix));
}

/** @internal */
export function showSize(bytes: number): string {
  const power = UNITS.findLastIndex((_unit, i) => i === 0 || bytes >= 1024 ** i);
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${UNITS[power]}`;
}
