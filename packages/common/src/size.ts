/** Sizes as operators write them. A unit is required, because "500" would mean bytes to some and megabytes to others. */

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Returns the whole bytes of "512MiB" or "1.5GB", or undefined for other text. @internal */
export function readSize(text: string): number | undefined {
  const [, number, prefix = 'b', binary] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i)?)?b$/i.exec(text) ?? [];
  if (number === undefined) return undefined;
  return Math.round(Number(number) * (binary ? 1024 : 1000) ** 'bkmgt'.indexOf(prefix.toLowerCase()));
}

/** @internal */
export function showSize(bytes: number): string {
  const power = UNITS.findLastIndex((_unit, i) => i === 0 || bytes >= 1024 ** i);
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${UNITS[power]}`;
}
