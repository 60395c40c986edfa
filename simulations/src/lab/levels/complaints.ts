/** Checks that the clients' history satisfies a consistency level, and that all servers end with the same values. */
import type { GetCall, Observed, PutCall, Written } from '@kvorum/linearizability';
import type { Final, LevelRead, LevelWrite } from '../../checkers/index.ts';
import { checkHistory, checkLevels, convergenceComplaints, sequentialComplaints } from '../../checkers/index.ts';

/** An answered call, with its group's revision at that time. Times are in microseconds. */
export type LevelsCall = { readonly group: number; readonly revision: number } & (
  | (GetCall & { readonly result: Observed })
  | (PutCall & { readonly result: Written })
);

/** The levels that can be checked for any protocol. The others are defined by revisions, which only a log has. */
export const levelsWithoutLog: readonly string[] = ['linearizable', 'sequential', 'eventual'];

/** Each client's calls are in the order in which it made them. */
export function levelComplaints(level: string, calls: readonly LevelsCall[], finals: readonly Final[]): string[] {
  return [...historyComplaints(level, calls), ...convergenceComplaints(calls, finals)];
}

function historyComplaints(level: string, calls: readonly LevelsCall[]): readonly string[] {
  if (level === 'linearizable' || level === 'linearizable:any') {
    return checkHistory(calls).findings.map(({ explanation = '' }) => explanation);
  }
  if (level === 'sequential') return sequentialComplaints(calls, ({ client }) => `client ${client}`);
  return checkLevels(calls.map((call) => levelCall(level, call))).complaints;
}

function levelCall(level: string, call: LevelsCall): LevelRead | LevelWrite {
  const { client, group, revision, key } = call;
  const at = { client, group, revision, key, invokedMs: call.invokedAt / 1000, returnedMs: call.returnedAt / 1000 };
  // Two writes of one value are told apart by their versions.
  const named = (value: string, version: number): string => `${value}@${version}`;
  if (call.kind === 'put') {
    const { version } = call.result;
    return { ...at, kind: 'write', version, value: named(call.value, version) };
  }
  const { value, version = 0 } = call.result;
  const [kind = '', ageMs = '0'] = level.split(':');
  return {
    ...at,
    kind: 'read',
    level: kind as LevelRead['level'],
    ageMsMax: Number(ageMs),
    version,
    value: value === undefined ? undefined : named(value, version),
  };
}
