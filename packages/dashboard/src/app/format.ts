/** Numbers as the page shows them. Stateless. An unknown figure is a dash, never a zero. */
import { showSize } from '@kvorum/common/internal';

const UNKNOWN = '–';
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

type Figure = number | null | undefined;

const threeDigits = (value: number): number => Number(value.toPrecision(3));

export function formatCount(count: Figure): string {
  return typeof count === 'number' ? COMPACT.format(Math.round(count)) : UNKNOWN;
}

/** Keeps a single event in a sample of a few seconds from being rounded to 0. */
export function formatRate(perSecond: Figure): string {
  return typeof perSecond === 'number' && perSecond < 1 ? String(Number(perSecond.toFixed(1))) : formatCount(perSecond);
}

export function formatMs(ms: Figure): string {
  if (typeof ms !== 'number') return UNKNOWN;
  return ms < 999.5 ? `${Number(ms.toFixed(ms < 1 ? 2 : ms < 10 ? 1 : 0))} ms` : `${threeDigits(ms / 1000)} s`;
}

/** Rounded down, and never negative. */
export function formatDuration(ms: Figure): string {
  if (typeof ms !== 'number') return UNKNOWN;
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  const hours = Math.floor(seconds / 3600);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} d`;
}

/** Uses binary units, as the command line does. */
export function formatBytes(bytes: Figure): string {
  return typeof bytes === 'number' ? showSize(bytes) : UNKNOWN;
}

export function formatTime(epochMs: number): string {
  return new Date(epochMs).toLocaleTimeString('en-GB');
}

export function plural(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}
