/** Numbers as the page shows them. Stateless. An unknown figure is a dash, never a zero. */
const UNKNOWN = '–';
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const BYTE_UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

type Figure = number | null | undefined;

const threeDigits = (value: number): number => Number(value.toPrecision(3));

export function formatCount(count: Figure): string {
  return typeof count === 'number' ? COMPACT.format(Math.round(count)) : UNKNOWN;
}

export function formatMs(ms: Figure): string {
  if (typeof ms !== 'number') return UNKNOWN;
  return ms < 999.5 ? `${Number(ms.toFixed(ms < 1 ? 2 : ms < 10 ? 1 : 0))} ms` : `${threeDigits(ms / 1000)} s`;
}

/** Rounded down. */
export function formatDuration(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

export function formatBytes(bytes: Figure): string {
  if (typeof bytes !== 'number') return UNKNOWN;
  const power = Math.floor(Math.log10(Math.max(1, threeDigits(bytes))) / 3);
  return `${threeDigits(bytes / 1000 ** power)} ${BYTE_UNITS[power]}`;
}

export function formatTime(epochMs: number): string {
  return new Date(epochMs).toLocaleTimeString('en-GB');
}

export function plural(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}
