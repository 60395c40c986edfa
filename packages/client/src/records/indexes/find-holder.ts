/** Finds the record that has a value in a unique index. Stateless. */
import type { BucketResult } from '../buckets/buckets.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GetManyOptions } from '../../calls/key-value.ts';
import { badRequest } from '../../calls/options/arguments.ts';
import { buildInBackground } from './background-builds.ts';
import { hasAbsentPart } from './index-encoding.ts';
import type { Lead } from './lead.ts';
import type { OnRead } from './look-up.ts';
import { LookUp } from './look-up.ts';
import type { StoredIndex } from './stored-index.ts';

/** An invalid record stands for itself if the entry names it, or its decoded value has the position. */
type Holder<Output> = BucketResult<Output> | InvalidValueError | undefined;

export function uniqueEntryKey(index: StoredIndex, value: unknown, remedy: string): string {
  if (!index.isUnique) throw badRequest(`get() needs a unique index, and ${index.title} is not unique; ${remedy}`);
  const encoded = index.encodeArgument('the value', value);
  if (hasAbsentPart(encoded)) throw badRequest(`a tuple with the part null is not unique in ${index.title}; ${remedy}`);
  return index.entryKey(encoded);
}

export function findHolder<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  entryKey: string,
  options: GetManyOptions,
  onRead?: OnRead,
): Promise<Holder<Output>> {
  const wants = (key: string): boolean => key === entryKey;
  const open = () => LookUp.open(context, index, { wants }, options, onRead);
  return LookUp.use(open, (lookUp) => holderOf(lookUp, entryKey));
}

/** A confirmed entry needs no settling and no scan, because its record is the value's first holder. */
async function holderOf<Output>(lookUp: LookUp<Output>, entryKey: string): Promise<Holder<Output>> {
  let named = await followEntry(lookUp, entryKey);
  if (isValid(named)) {
    if (!lookUp.isReady) buildInBackground(lookUp.source.context, lookUp.index);
    return named;
  }
  if (!(await lookUp.catchUp())) named = await followEntry(lookUp, entryKey);
  while (!isValid(named)) {
    const candidates = lookUp.takeCandidates();
    if (candidates.length === 0) break;
    if (named === undefined) lookUp.reportMissingEntries(candidates);
    const marked = await Promise.all(candidates.map((candidate) => follow(lookUp, candidate)));
    // A repair gives the entry to the oldest record. If none has the value any more, it may have moved to another.
    named =
      marked.filter(isValid).sort((a, b) => a.version - b.version)[0] ??
      (await followEntry(lookUp, entryKey)) ??
      marked.find((each) => each !== undefined);
  }
  return named;
}

/** A stale entry proves that its record lacks the value only if the entry is unchanged after the record was read. */
async function followEntry<Output>(lookUp: LookUp<Output>, entryKey: string): Promise<Holder<Output>> {
  let lead = await lookUp.entry(entryKey);
  while (lead?.entry !== undefined) {
    const holder = await follow(lookUp, lead);
    if (holder !== undefined || lead.entry.record !== undefined) return holder;
    const again = await lookUp.entry(entryKey);
    lead = again?.entry !== undefined && again.entry.version > lead.entry.version ? again : undefined;
  }
  return undefined;
}

async function follow<Output>(lookUp: LookUp<Output>, lead: Lead): Promise<Holder<Output>> {
  const stored = await lookUp.recordOf(lead);
  const located = await lookUp.locate(lead, stored);
  if (located instanceof InvalidValueError) return located;
  return located && stored && { ...located.record, served: stored.served };
}

function isValid<Output>(holder: Holder<Output>): holder is BucketResult<Output> {
  return holder !== undefined && !(holder instanceof InvalidValueError);
}
