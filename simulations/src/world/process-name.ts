/**
 * The names of processes in traces, violations, faults and reports. A server process is named like its node. Nodes get
 * their ids in the order in which they check in, which is normally the order of the processes. If a scenario starts
 * them in another order, the trace states once which node each process is.
 */
import { nodeName } from '@kvorum/common';

/** Clients are numbered from here on. */
export const FIRST_CLIENT = 1000;

/**
 * Servers that are not part of the cluster under test are numbered from here on: nodes of other clusters, and clones.
 */
export const FIRST_OUTSIDER = 500;

export function isOutsider(process: number): boolean {
  return process >= FIRST_OUTSIDER && process < FIRST_CLIENT;
}

export function isClient(process: number): boolean {
  return process >= FIRST_CLIENT;
}

export function processName(process: number): string {
  if (isOutsider(process)) return `outsider-${process - FIRST_OUTSIDER}`;
  return isClient(process) ? `client-${process - FIRST_CLIENT}` : nodeName(process + 1);
}

/** Names the processes that a fault affects, or returns `all` if they are as many as the world's `nodes`. */
export function processNames(processes: readonly number[], nodes: number): string {
  return processes.length === nodes && !processes.some(isClient) ? 'all' : processes.map(processName).join(', ');
}
