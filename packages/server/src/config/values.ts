/**
 * Parses the values of the server's options. Each parser takes text, from whichever source, and throws an
 * InvalidArgumentError that says what is expected.
 */
import { isIPv6 } from 'node:net';
import { InvalidArgumentError } from 'commander';
import type { Address, NodeId } from '@kvorum/common';
import {
  isHost,
  isWildcard,
  isZone,
  NODES_MAX,
  parseAddress,
  readDuration,
  showDuration,
  ZONE_BYTES_MAX,
} from '@kvorum/common';
import { readSize } from '@kvorum/common/internal';
import type { PeerDelay } from '../adapters/websocket/delayed-transport.ts';
import { MEMORY_BYTES_MIN } from './memory-shares.ts';

export interface Advertised {
  readonly host: string;
  readonly port?: number;
}

const TIME_MS_MIN = 10;
const SECOND_MS = 1000;
const YEAR_MS = 365 * 24 * 3_600_000;
const HOUR_MS = 3_600_000;
const KEEP_ALIVE_MS_MIN = 1000;
const KEEP_ALIVE_MS_MAX = 24 * 3_600_000;
const ALLOWED_HOSTS_MAX = 100;
const PEER_DELAY_MS_MAX = 60_000;

export function port(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value > 65535) throw new InvalidArgumentError('A port is a whole number from 0 to 65535.');
  return value;
}

export function node(text: string): NodeId {
  const [, digits = ''] = /^n?([1-9]\d{0,8})$/.exec(text) ?? [];
  if (digits === '') throw new InvalidArgumentError('It must be a node ID, for example n3.');
  return Number(digits);
}

export function zone(text: string): string {
  if (isZone(text)) return text;
  throw new InvalidArgumentError(
    `It must be up to ${ZONE_BYTES_MAX} letters, digits and . _ : / = -, and start with a letter or digit, for example eu-west-1a.`,
  );
}

/** Returns milliseconds, or 0 for `off`. */
export function offOrUpToAYear(text: string): number {
  if (text === 'off') return 0;
  const ms = durationMs(text);
  if (ms >= SECOND_MS && ms <= YEAR_MS) return ms;
  throw new InvalidArgumentError(
    'It must be off, or a duration from 1s to 365d with its unit, for example 90s, 5m or 1h.',
  );
}

export const SCRUB_INTERVAL_MS_DEFAULT = 7 * 24 * HOUR_MS;

/** Returns milliseconds. */
export function upToAnHour(text: string): number {
  const ms = durationMs(text);
  if (ms <= HOUR_MS) return ms;
  throw new InvalidArgumentError('It must be a duration from 0s to 1h with its unit, for example 500ms or 5s.');
}

/** Returns milliseconds. */
export function keepAlive(text: string): number {
  const ms = durationMs(text);
  if (ms >= KEEP_ALIVE_MS_MIN && ms <= KEEP_ALIVE_MS_MAX) return ms;
  throw new InvalidArgumentError('It must be a duration from 1s to 1d with its unit, for example 90s or 11m.');
}

/** Returns bytes. */
export function memory(text: string): number {
  const bytes = readSize(text) ?? 0;
  if (bytes >= MEMORY_BYTES_MIN && Number.isSafeInteger(bytes)) return bytes;
  throw new InvalidArgumentError('It must be a size of at least 256MiB with its unit, for example 512M, 1Gi or 2GiB.');
}

const TRANSFER_RATE_MIN = 64 * 1024;

/** Returns bytes per second. */
export function transferRate(text: string): number {
  const bytes = readSize(text.replace(/\/s$/, '')) ?? 0;
  if (bytes >= TRANSFER_RATE_MIN && Number.isSafeInteger(bytes)) return bytes;
  throw new InvalidArgumentError(
    'It must be bytes per second, at least 64KiB and with a unit, for example 20M or 50MiB/s.',
  );
}

/** Returns whole milliseconds, or NaN for text that is not a duration. */
function durationMs(text: string, bareUnit?: 'ms'): number {
  return Math.round(readDuration(text, bareUnit) ?? NaN);
}

export function address(text: string): Address {
  const parsed = parseAddress(text);
  if (parsed === undefined) throw new InvalidArgumentError('It must be HOST:PORT, for example 127.0.0.1:45678.');
  return parsed;
}

export function advertised(text: string): Advertised {
  const parsed = parseAddress(text) ?? (isHostAlone(text) ? { host: text } : undefined);
  if (parsed === undefined)
    throw new InvalidArgumentError('It must be HOST or HOST:PORT, for example db-1 or db-1.example:7000.');
  if (isWildcard(parsed.host)) throw new InvalidArgumentError('A wildcard address cannot be advertised.');
  return parsed;
}

export function sentinelName(text: string): string {
  if (/^[\w.:-]{1,128}$/.test(text)) return text;
  throw new InvalidArgumentError('It must be 1 to 128 letters, digits or the characters . : _ -, such as mymaster.');
}

function isHostAlone(text: string): boolean {
  return isIPv6(text) || (isHost(text) && !text.includes(':'));
}

export function addresses(text: string): readonly Address[] {
  if (text === '') throw new InvalidArgumentError('It must name at least one node.');
  const names = text.split(',');
  if (names.length > NODES_MAX) throw new InvalidArgumentError(`No more than ${NODES_MAX} nodes.`);
  const duplicate = names.find((name, index) => names.indexOf(name) !== index);
  if (duplicate !== undefined) throw new InvalidArgumentError(`${duplicate} is listed twice.`);
  return names.map((name) => {
    const parsed = parseAddress(name);
    if (parsed !== undefined) return parsed;
    throw new InvalidArgumentError(`'${name}' must be HOST:PORT, for example db-1:45678,db-2:45678,db-3:45678.`);
  });
}

/** Refuses an empty value, which would silently mean all interfaces for a host, or the working directory for a path. */
export function notEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('It must not be empty.');
  return text;
}

/** Collects the names of a flag that may be repeated. */
export function hostName(text: string, before: readonly string[] = []): readonly string[] {
  if (!/^[0-9A-Za-z_](?:[0-9A-Za-z._-]{0,251}[0-9A-Za-z_])?\.?$/.test(text)) {
    throw new InvalidArgumentError('It must be a host name without scheme and port, for example db.example.');
  }
  if (before.length === ALLOWED_HOSTS_MAX) throw new InvalidArgumentError(`No more than ${ALLOWED_HOSTS_MAX} names.`);
  return [...before, text];
}

/** Collects the delays of a flag that may be repeated. */
export function peerDelay(text: string, before: readonly PeerDelay[] = []): readonly PeerDelay[] {
  const [, name = '', delay = ''] = /^(.*)=(.*)$/.exec(text) ?? [];
  const address = parseAddress(name);
  // A delay may be a fraction of a millisecond, with or without the unit.
  const ms = readDuration(/^[\d.]+$/.test(delay) ? `${delay}ms` : delay);
  if (address === undefined || ms === undefined || ms > PEER_DELAY_MS_MAX) {
    throw new InvalidArgumentError(
      `It must be HOST:PORT=DURATION with up to ${showDuration(PEER_DELAY_MS_MAX)}, for example 127.0.0.1:45679=100ms.`,
    );
  }
  if (before.length === NODES_MAX) throw new InvalidArgumentError(`No more than ${NODES_MAX} nodes.`);
  return [...before, { address, ms }];
}

export function hostNames(text: string): readonly string[] {
  const names = text.split(',');
  if (names.length > ALLOWED_HOSTS_MAX) throw new InvalidArgumentError(`No more than ${ALLOWED_HOSTS_MAX} names.`);
  if (names.every((name) => isHostAlone(name.replace(/^\*\./, '')))) return names;
  throw new InvalidArgumentError('It must be host names or IP addresses without ports, for example db-1,db-2,db-3.');
}

export function count(max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= 1 && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from 1 to ${max}.`);
  };
}

export function milliseconds(max: number): (text: string) => number {
  return (text) => {
    const ms = durationMs(text, 'ms');
    if (ms >= TIME_MS_MIN && ms <= max) return ms;
    throw new InvalidArgumentError(
      `It must be a duration from ${TIME_MS_MIN}ms to ${showDuration(max)}, for example 250ms or 1.5s, or a whole number of milliseconds.`,
    );
  };
}
