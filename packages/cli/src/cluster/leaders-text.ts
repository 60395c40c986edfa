/** What the status says about the setting of the leaders. Pure functions. */
import type { NodeAnswer } from '@kvorum/client';
import type { LeadersView } from '@kvorum/client/internal';
import { nodeName } from '@kvorum/common';

export function leadersText({ mode, preferred, node }: LeadersView): string {
  if (mode === 'even') return mode;
  const setting = preferred === undefined ? mode : `${mode}, preferring ${nodeName(preferred)}`;
  return `${setting}; ${node === undefined ? 'no node leads all its partitions now' : `${nodeName(node)} leads`}`;
}

/** Warns if Redis clients cannot connect to the node that is meant to lead. A stand-in is no reason for a warning. */
export function leaderWarnings({ preferred, node }: LeadersView, answers: readonly NodeAnswer[]): string[] {
  if (node === undefined || (preferred ?? node) !== node) return [];
  const withPort = answers.filter(({ status }) => status?.raw['redisPort'] !== undefined).map(({ id }) => id);
  if (withPort[0] === undefined || withPort.includes(node)) return [];
  return [
    `${nodeName(node)} is the single leader but has no Redis port, so every Redis command takes a detour; ` +
      `start it with --redis-port, or run "kvorum cluster set leaders single ${nodeName(withPort[0])}"`,
  ];
}
