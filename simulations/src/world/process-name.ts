/**
 * What people read of a process, in traces, complaints, faults, stories and the report: its node's name in the cluster.
 * Ids are given by the order in which nodes check in, and that is the order of the processes, unless a scenario starts
 * them in another one; then the trace says once which node a process is.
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

/** Of the processes that a fault strikes, in a world with so many nodes. */
export function processNames(processes: readonly number[], nodes: number): string {
  return processes.length === nodes && !processes.some(isClient) ? 'all' : processes.map(processName).join(', ');
}
