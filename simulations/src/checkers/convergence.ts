/**
 * Eventual consistency, for protocols whose members answer reads from their local state. Every value that is read was
 * written. After the last write, all members hold the same value, and no acknowledged write is newer than that value
 * (Terry and others, "Managing Update Conflicts in Bayou", 1995).
 */
import type { Call, PutCall } from '@kvorum/linearizability';

export interface Final {
  readonly key: string;
  /** Each member's final value. A member that lacks the key has version 0 and no value. */
  readonly members: readonly { readonly name: string; readonly version: number; readonly value: string | undefined }[];
  /** Whether a member was lost with its disk, so that the writes which only it held may be missing. */
  readonly isMemberLost?: boolean;
}

/** Written values must be unique, so that each value identifies its write. */
export function convergenceComplaints(calls: readonly Call[], finals: readonly Final[]): string[] {
  const puts = calls.filter((call): call is PutCall => call.kind === 'put');
  const written = new Map(puts.map((put) => [`${put.key} ${put.value}`, put]));
  const invented = calls.flatMap((call) => {
    if (call.kind !== 'get' || typeof call.result !== 'object' || call.result.value === undefined) return [];
    const { value } = call.result;
    const put = written.get(`${call.key} ${value}`);
    if (put !== undefined && put.invokedAt <= call.returnedAt) return [];
    return [`a get of ${call.key} found ${value}, which nobody had written`];
  });
  return [...invented, ...finals.flatMap((final) => finalComplaints(puts, final))];
}

function finalComplaints(puts: readonly PutCall[], { key, members, isMemberLost = false }: Final): string[] {
  const [first] = members;
  const other = members.find(({ version, value }) => version !== first?.version || value !== first.value);
  if (first === undefined) return [];
  if (other !== undefined) {
    return [
      `members differ: ${first.name} has version ${first.version} of ${key}, ${other.name} version ${other.version}`,
    ];
  }
  let latest = 0;
  for (const put of puts) {
    if (put.key === key && typeof put.result === 'object') latest = Math.max(latest, put.result.version);
  }
  if (first.version >= latest || isMemberLost) return [];
  return [
    `members differ from what was written last: version ${latest} of ${key}, of which they have ${first.version}`,
  ];
}
