/**
 * One call's view of an index: its entries, and the marked records, which may lack theirs.
 *
 * A look-up first reads entries optimistically. Every page reports its group's newest mark, so `catchUp` usually finds
 * that the client has settled them all, and that the pages are complete. Otherwise it settles, and the caller reads the
 * entries again. From then on, each page brings the marks that its group has set since, as of the same instant. So an
 * entry that is destroyed meanwhile is not missed, and a stream of unaware writes cannot starve the call.
 *
 * An index is *ready* if its registration is verified, and the copy list names the function for that registration. As
 * soon as a group reports otherwise, also in the middle of a call, the candidates come from a scan of the records
 * instead of the marks.
 *
 * State: the marks that the call has seen, and the candidates. Invariant: after `catchUp`, each record that has a
 * wanted position throughout the call has its entry on the page of that position, or is a candidate. In a long range,
 * it may become one only when the caller has called `scanAfter` with an earlier candidate.
 */
import type { GroupId, ScanQuery, Versioned } from '@kvorum/common';
import { groupOfKey, groupsOfPrefix } from '@kvorum/common';
import type {
  IndexEntriesQuery,
  IndexEntry,
  IndexEntryDetail,
  IndexEntryQuery,
  IndexMark,
  IndexState,
} from '@kvorum/common/internal';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GetManyOptions, ServedBy } from '../../calls/key-value.ts';
import { checkLevel, keyBytes } from '../../calls/options/arguments.ts';
import type { Answered } from '../../keys/reads/range-reads.ts';
import type { GroupPage } from '../../keys/reads/scan.ts';
import { buildInBackground } from './background-builds.ts';
import { doubt } from './function-knowledge.ts';
import { warnOfChangedFunction } from './index-warnings.ts';
import type { Found } from './key-source.ts';
import { KeySource } from './key-source.ts';
import type { Lead } from './lead.ts';
import { leadOf } from './lead.ts';
import type { MarkedRecord, States, Wants } from './unsettled-records.ts';
import { candidatesAmong, lastMarkRead, readMarkedSince, recordsOf } from './unsettled-records.ts';
import { isListedFor } from './placements.ts';
import { scanRecords } from './record-scans.ts';
import type { Wanted } from './record-search.ts';
import { RecordSearch } from './record-search.ts';
import { Settled } from './settled.ts';
import type { Settler } from './settler.ts';
import { settlerOf } from './settler.ts';
import type { Located, StoredIndex } from './stored-index.ts';
import { repeatAfterSplit } from '../../partitions/walk.ts';

/** What a group has said about its marks. */
interface Report {
  readonly state: IndexState | undefined;
  /** The marks that the call has not seen. Undefined if the answer does not have them all. */
  readonly marks: readonly IndexMark[] | undefined;
}

/** Receives each read of one entry, and of a record that has come with it. It must copy a value that it keeps. */
export type OnRead = (key: string, found: Versioned | undefined, served: ServedBy) => void;

export class LookUp<Output> {
  readonly index: StoredIndex<Output>;
  readonly source: KeySource;
  /** The groups that may have entries or records. */
  readonly groups: readonly GroupId[];
  readonly #marker: Uint8Array;
  readonly #wants: Wants;
  readonly #order: Wanted['order'];
  readonly #settler: Settler;
  readonly #known: Settled;
  readonly #onRead: OnRead | undefined;
  /** The latest report of each group. */
  readonly #reports = new Map<GroupId, Report>();
  #states: States;
  #candidates: Lead[] = [];
  #isReady: boolean;
  /** The first scan of the records. */
  #scanning: Promise<void> | undefined;
  /** The last candidate of the latest scan, if that scan has left out further ones. */
  #scanContinuesAfter: Lead | undefined;
  #hasCaughtUp = false;
  /** Whether a group has had a mark that the client had not settled when the call began. */
  #hasMetNewMarks = false;

  /** The caller must close the look-up. */
  static async open<Output>(
    context: ClientContext,
    index: StoredIndex<Output>,
    wanted: Wanted,
    options: GetManyOptions,
    onRead?: OnRead,
  ): Promise<LookUp<Output>> {
    // The settler forgets a repaired record, so what it knows must not be newer than the state that the call reads.
    const usesMemory = index.placement.isOwn && !mayLagBehindClient(options);
    const known = usesMemory ? settlerOf(context, index).known : Settled.NOTHING;
    return new LookUp(await KeySource.open(context, options), index, wanted, known, onRead);
  }

  /** Runs the work with a new look-up, and again with another one if a split has outdated its groups. */
  static use<Output, Result>(
    open: () => Promise<LookUp<Output>>,
    work: (lookUp: LookUp<Output>) => Promise<Result>,
  ): Promise<Result> {
    return repeatAfterSplit(async () => {
      const lookUp = await open();
      try {
        return await work(lookUp);
      } finally {
        lookUp.close();
      }
    });
  }

  private constructor(source: KeySource, index: StoredIndex<Output>, wanted: Wanted, known: Settled, onRead?: OnRead) {
    this.index = index;
    this.source = source;
    this.#marker = keyBytes(index.marker);
    this.groups = groupsOfPrefix(source.layout, this.#marker);
    this.#wants = wanted.wants;
    this.#order = wanted.order;
    this.#settler = settlerOf(source.context, index);
    this.#known = known;
    this.#isReady = index.placement.isOwn;
    this.#onRead = onRead;
    this.#states = known.states;
  }

  /** Reads one entry. */
  async entry(entryKey: string): Promise<Lead | undefined> {
    const key = keyBytes(entryKey);
    const group = groupOfKey(this.source.layout, key);
    const { entries, served } = await this.#read(group, (marksAfter) => {
      return { type: 'index-entry', key, marker: this.#marker, detail: 'records', marksAfter };
    });
    const [entry] = entries;
    this.#onRead?.(entryKey, entry && { value: entry.holder, version: entry.version }, served);
    return entry && leadOf(this.index, { ...entry, served });
  }

  /** Reads the entries that a scan of their keys would return. */
  async page(group: GroupId, scan: ScanQuery, detail: IndexEntryDetail): Promise<GroupPage<IndexEntry>> {
    const { key, reverse, keysMax } = scan;
    const end = scan.end as Uint8Array;
    const { entries, next, served } = await this.#read(group, (marksAfter) => {
      return { type: 'index-entries', key, end, marker: this.#marker, detail, reverse, keysMax, marksAfter };
    });
    // The scan of the records finds all candidates, and the lists may be those of another function.
    if (!this.index.placement.isOwn) return { entries: [], count: 0, next: undefined, served };
    const usable = this.#isReady ? entries : entries.map((entry) => ({ ...entry, isListed: false }));
    return { entries: usable, count: entries.length, next, served };
  }

  /** Returns the record of a lead. It needs no request if the record has come with its entry, or from a scan. */
  async recordOf({ key, entry, seen }: Lead): Promise<Found | undefined> {
    if (seen !== undefined) return { ...seen, value: new Uint8Array(seen.value) };
    if (entry?.record === undefined) return this.source.get(this.index.format.fullKey(key));
    this.#onRead?.(this.index.format.fullKey(key), entry.record, entry.served);
    return { value: new Uint8Array(entry.record.value), version: entry.record.version, served: entry.served };
  }

  /** Returns undefined if the lead is stale. Checks the index if the record's writer has computed another position. */
  async locate(lead: Lead, stored: Found | undefined): Promise<Located<Output> | InvalidValueError | undefined> {
    const located = await this.index.locateAt(lead.entryKey, lead.key, stored);
    const isElsewhere = !(located instanceof InvalidValueError) && located?.positions.has(lead.entryKey) !== true;
    if (isElsewhere && this.#isReady && lead.entry?.isListed === true && lead.entry.record !== undefined)
      this.#doubtFunction(lead.key);
    return isElsewhere ? undefined : located;
  }

  /** Whether the index has been ready in every group that the call has heard from. */
  get isReady(): boolean {
    return this.#isReady;
  }

  /**
   * Finds the candidates, after the first reads of entries. Returns false if those reads may have missed an entry, and
   * must be repeated.
   */
  async catchUp(): Promise<boolean> {
    const unasked = this.#isReady ? this.groups.filter((group) => !this.#reports.has(group)) : [];
    await Promise.all(unasked.map((group) => this.#askForMarks(group)));
    await this.#confirmCopy((group) => this.#reports.get(group)?.state);
    const isSettled = [...this.#reports].every(([group, report]) => this.#isSettled(group, report));
    if (this.#isReady && !isSettled) await this.#settle();
    if (!this.#known.isEmpty) this.#add(await this.#known.candidates(this.index, this.#wants));
    this.#hasCaughtUp = true;
    if (this.#isReady) return isSettled;
    await this.#fallBackOnScan();
    return false;
  }

  /**
   * Like `catchUp`, but settles during the first reads, and leaves an index that is not ready to the caller. Only marks
   * from before the call leave those reads valid: a newer one may have been repaired between them and the settling.
   */
  async catchUpDuring(reads: Promise<unknown>): Promise<boolean> {
    await Promise.all([reads, this.#settle()]);
    await this.#confirmCopy((group) => this.#states.get(group));
    for (const [group, state] of this.#states) this.#noteState(group, state);
    if (!this.#known.isEmpty) this.#add(await this.#known.candidates(this.index, this.#wants));
    this.#hasCaughtUp = true;
    return !this.#hasMetNewMarks;
  }

  /** Returns the candidates that have been found since the last call. A record may be among them twice. */
  takeCandidates(): Lead[] {
    return this.#candidates.splice(0);
  }

  /** Whether this is the last candidate of a scan of the records that has left out further ones. */
  hasMoreAfter(candidate: Lead): boolean {
    return candidate === this.#scanContinuesAfter;
  }

  /** Scans the records for the next candidates, or for the first ones. */
  async scanAfter(candidate: Lead | undefined): Promise<void> {
    const search = new RecordSearch(this.index, { wants: this.#wants, order: this.#order }, candidate);
    await scanRecords(this.source, search);
    const { leads, continuesAfter } = search.finish();
    this.#add(leads);
    this.#scanContinuesAfter = continuesAfter;
  }

  /** Asks for the repair of the candidates among these leads whose entries are not among them. */
  reportMissingEntries(leads: readonly Lead[]): void {
    const candidates = leads.filter(({ entry }) => entry === undefined);
    if (candidates.length === 0 || !this.#isReady) return;
    const present = new Set(leads.filter(({ entry }) => entry !== undefined).map(({ entryKey }) => entryKey));
    const lacking = candidates.filter(({ entryKey }) => !present.has(entryKey));
    this.#settler.retry(this.index, lacking);
  }

  close(): void {
    this.source.release();
    if (!this.#isReady) return;
    for (const [group, { state }] of this.#reports)
      if (state !== undefined) this.#settler.notice(this.index, group, state);
  }

  async #read(
    group: GroupId,
    queryFor: (marksAfter: number) => IndexEntryQuery | IndexEntriesQuery,
  ): Promise<Answered<'index-entries'>> {
    for (;;) {
      const after = this.#lastMarkSeen(group);
      const answer = await this.source.query(group, queryFor(after), 'index-entries');
      const { state, marks } = this.#report(group, after, answer.state, answer.marks);
      if (!this.#hasCaughtUp) return answer;
      if (state === undefined || !this.#isReady) {
        await this.#fallBackOnScan();
        return answer;
      }
      if (marks === undefined) {
        await this.#settle();
        continue;
      }
      for await (const records of recordsOf(this.source, this.index, marks)) await this.#consider(records);
      this.#states = new Map(this.#states).set(group, state);
      return answer;
    }
  }

  async #confirmCopy(stateIn: (group: GroupId) => IndexState | undefined): Promise<void> {
    const { source, index } = this;
    if (!this.#isReady) return;
    const since = stateIn(groupOfKey(source.layout, this.#marker))?.since;
    if (!(await isListedFor(source, index, since))) this.#isReady = false;
  }

  #doubtFunction(key: string): void {
    const { context } = this.source;
    if (!doubt(context, this.index)) return;
    warnOfChangedFunction(context, this.index, key);
    buildInBackground(context, this.index);
  }

  #fallBackOnScan(): Promise<void> {
    buildInBackground(this.source.context, this.index);
    this.#scanning ??= this.scanAfter(undefined);
    return this.#scanning;
  }

  async #askForMarks(group: GroupId): Promise<void> {
    const after = this.#lastMarkSeen(group);
    const query = { type: 'index-marks', key: this.#marker, after } as const;
    const { state, marks, next } = await this.source.query(group, query, 'index-marks');
    this.#report(group, after, state, next === undefined ? marks : undefined);
  }

  #lastMarkSeen(group: GroupId): number {
    return this.#states.get(group)?.newestMark ?? 0;
  }

  #report(group: GroupId, after: number, state: IndexState | undefined, marks: Report['marks']): Report {
    // The numbers of another registration say nothing about this one.
    const isRenewed = state !== undefined && after > lastMarkRead(this.#states.get(group), state);
    const report = { state, marks: isRenewed ? undefined : marks };
    this.#reports.set(group, report);
    this.#isReady &&= state?.isVerified === true;
    if (state !== undefined) this.#noteState(group, state);
    return report;
  }

  #noteState(group: GroupId, state: IndexState): void {
    this.#hasMetNewMarks ||= state.newestMark > lastMarkRead(this.#known.stateOf(group), state);
  }

  #isSettled(group: GroupId, { state, marks }: Report): boolean {
    if (state === undefined || state.newestMark <= lastMarkRead(this.#states.get(group), state)) return true;
    // A repair may have removed the new marks here after another group's entries were read.
    const { options } = this.source;
    const readsOneInstant = this.groups.length === 1 || options.snapshot === true;
    return marks?.length === 0 && (readsOneInstant || mayLagBehindClient(options));
  }

  /** The shared rounds read from the leaders, so a call at any other level, or at a snapshot, reads its own marks. */
  async #settle(): Promise<void> {
    const { source, index } = this;
    if (source.readsFromLeaders) {
      const { states, candidates } = await this.#settler.settle(index, this.#wants, source.options);
      this.#states = states;
      this.#add(candidates);
    } else {
      this.#states = await readMarkedSince(source, index, this.#states, (records) => this.#consider(records));
    }
    this.#isReady &&= this.groups.every((group) => this.#states.get(group)?.isVerified);
  }

  async #consider(records: readonly MarkedRecord[]): Promise<void> {
    this.#add(await candidatesAmong(records, this.index, this.#wants));
  }

  #add(candidates: readonly Lead[]): void {
    for (const candidate of candidates) this.#candidates.push(candidate);
  }
}

/** Whether a read with these options may return a state that is older than one which the client has seen. */
function mayLagBehindClient(options: GetManyOptions): boolean {
  const freshness = checkLevel(options);
  return freshness?.level === 'eventual' || freshness?.level === 'bounded' || freshness?.fallback === 'weaker';
}
