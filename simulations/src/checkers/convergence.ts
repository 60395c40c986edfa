/**
 * What is left to check where members answer from what they have: no value comes out of nowhere, and once nothing is
 * written any more, all have the same, which no acknowledged write is later than (Terry and others, "Managing Update
 * Conflicts in Bayou", 1995: eventual consistency).
 */
import type { Call, PutCall } from '@kvorum/linearizability';

export interface Final {
  readonly key: string;
  /** By member; version 0 and no value where it has nothing. */
  readonly members: readonly { readonly name: string; readonly version: number; readonly value: string | undefined }[];
  /** A member is gone with its disk, and with it what nobody else had. */
  readonly isMemberLost?: boolean;
}

/** Values are written once, so each tells whose it is. */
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
