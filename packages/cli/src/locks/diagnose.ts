/**
 * Finds out why a lock is not acquired or was lost. A claim waits through outages without an error, so these functions
 * read the lock's state. Stateless.
 */
import { setTimeout } from 'node:timers/promises';
import type { Client } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { escapeControls } from '../text/terminal-text.ts';

const READ_TIMEOUT_MS = 2000;
const FIRST_READ_MS = 500;
const READ_INTERVAL_MS = 10_000;

export interface Diagnosis {
  /** `held`, `free`, `unavailable`, or the code of another error. */
  readonly reason: string;
  readonly text: string;
}

export const HELD: Diagnosis = { reason: 'held', text: 'it is held by another claim ("locks list" shows whose)' };

export async function diagnose(client: Client, name: Uint8Array, signal: AbortSignal): Promise<Diagnosis> {
  try {
    const { holders } = await client.mutex(name).state({ signal, timeoutMs: READ_TIMEOUT_MS });
    return holders.length > 0 ? HELD : { reason: 'free', text: 'it is free now' };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    if (error.code !== 'timeout' && error.code !== 'unavailable')
      return { reason: error.code, text: escapeControls(error.detail) };
    return { reason: 'unavailable', text: 'the cluster is unavailable ("status" shows which nodes are up)' };
  }
}

/** Calls `onOutage` once for each outage that it finds, until `signal` aborts. */
export async function reportOutages(
  client: Client,
  name: Uint8Array,
  signal: AbortSignal,
  onOutage: (text: string) => void,
): Promise<void> {
  let wasUnavailable = false;
  for (let delayMs = FIRST_READ_MS; ; delayMs = READ_INTERVAL_MS) {
    await setTimeout(delayMs, undefined, { signal }).catch(() => undefined);
    if (signal.aborted) return;
    const { reason, text } = await diagnose(client, name, signal);
    if (reason === 'unavailable' && !wasUnavailable) onOutage(text);
    wasUnavailable = reason === 'unavailable';
  }
}
