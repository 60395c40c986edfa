/**
 * Checks the calls of a round against the timeline: the three guarantees of indexes, and that only writes change a
 * record.
 */
import type { BucketEntry, KvorumError } from '../../../src/index.ts';
import type { Answer, LookUp } from './look-ups.ts';
import { faultsOfMigrations } from './migrations.ts';
import type { Program } from './programs.ts';
import type { Change, Period, Timeline } from './timeline.ts';
import type { Content, IndexName, User } from './users.ts';
import { KEYS, VALUES, valuesOf } from './users.ts';
import type { Write } from './writes.ts';
import { putLeased } from './writes.ts';

export interface Call<Result = unknown> extends Period {
  readonly program: Program;
  readonly result?: Result;
  readonly error?: KvorumError;
}

export type LookUpCall = Call<Answer> & { readonly lookUp: LookUp };
export type WriteCall = Call & {
  readonly write: Omit<Write, 'run' | 'changes'>;
  readonly keys: readonly string[];
  readonly user?: User;
};

export class Guarantees {
  readonly lookUps: LookUpCall[] = [];
  readonly writes: WriteCall[] = [];
  readonly #timeline: Timeline;
  readonly #bucket: string;
  readonly #keepsEntries: boolean;

  /** Without `keepsEntries`, an entry may be destroyed, and then any duplicate may become its holder. */
  constructor(timeline: Timeline, bucket: string, keepsEntries: boolean) {
    this.#timeline = timeline;
    this.#bucket = bucket;
    this.#keepsEntries = keepsEntries;
  }

  /** No intent may be left. */
  complaints(): string[] {
    for (const { keys, user, endedMs } of this.writes)
      if (user) for (const key of keys) this.#timeline.acknowledge(`${this.#bucket}/${key}`, user.stamp, endedMs);
    return [
      ...this.lookUps.flatMap((call) => this.#about(call, JSON.stringify(call.lookUp), this.#faultOfLookUp(call))),
      ...this.writes.flatMap((call) => {
        const what = `${call.write.name} of ${call.keys.join()} ${JSON.stringify(call.user)}`;
        return this.#about(call, what, this.#faultOfWrite(call));
      }),
      ...KEYS.flatMap((key) => this.#unexplainedChanges(key)),
      ...faultsOfMigrations(this.#timeline, this.#bucket, this.writes),
    ];
  }

  #faultOfLookUp(call: LookUpCall): string | undefined {
    const { lookUp, result: found = [], error } = call;
    // A snapshot does not survive the restart of a node.
    if (lookUp.options?.snapshot === true && error?.message.startsWith('the snapshot has expired')) return undefined;
    if (error !== undefined) return this.#isExcused(error, call) ? undefined : `failed: ${error.stack}`;
    if (typeof found === 'number') return this.#faultOfCount(found, call);
    const answer = `returned [${found.map(({ key, version }) => `${key}@${version}`).join()}]`;
    const wrong = found.find((record) => !this.#mayMatch(record, call));
    if (wrong !== undefined) return `${answer}, but ${wrong.key} was no match`;
    // Each page is a call of its own, so a record that moves may be returned again.
    const isPaged = lookUp.method === 'cursors' || lookUp.method === 'page';
    if (!isPaged && new Set(found.map(({ key }) => key)).size < found.length)
      return `${answer}, which repeats a record`;
    const positions = found.map(({ key, value }) => `${lookUp.value ?? valuesOf(lookUp.index, value)[0]} ${key}`);
    const precedes = (a: string, b: string): boolean => (lookUp.options?.reverse === true ? a > b : a < b);
    if (positions.slice(1).some((position, at) => !precedes(positions[at]!, position))) return `${answer}, unordered`;

    if (lookUp.method === 'get' || lookUp.method === 'transaction') {
      const holders = this.#holders('email', lookUp.value!, call);
      const first = holders.find((key) => this.#isFirstHolder(key, call));
      if (first !== undefined && first !== found[0]?.key) return `${answer}, and not the first holder ${first}`;
      if (found.length === 0 && lookUp.method === 'get' && this.#isAlwaysHeld(lookUp.value!, call))
        return `${answer}, although some record had the address at every instant`;
      return found.length === 0 && holders.length > 0 ? `${answer}, and missed ${holders.join()}` : undefined;
    }
    const end = found.length === lookUp.options?.limit ? positions.at(-1) : undefined;
    const missed = valuesAskedBy(lookUp)
      .flatMap((value) => this.#holders(lookUp.index, value, call).map((key) => `${value} ${key}`))
      .filter((position) => !positions.includes(position) && (end === undefined || precedes(position, end)));
    return missed.length > 0 ? `${answer}, and missed ${missed.join()}` : undefined;
  }

  /** A count may include invalid records. */
  #faultOfCount(count: number, call: LookUpCall): string | undefined {
    const { index } = call.lookUp;
    const values = valuesAskedBy(call.lookUp);
    const mayCount = ({ content }: Change): boolean =>
      content === 'invalid' || valuesOf(index, content).some((value) => values.includes(value));
    const most = KEYS.filter((key) => this.#during(key, call).some(mayCount)).length;
    const least = new Set(values.flatMap((value) => this.#holders(index, value, call))).size;
    return count < least || count > most ? `returned ${count}, and not ${least} to ${most}` : undefined;
  }

  #mayMatch({ key, version, value }: BucketEntry<User>, call: LookUpCall): boolean {
    const { index, value: wanted } = call.lookUp;
    const matches = valuesOf(index, value).some((each) => wanted === undefined || each === wanted);
    return matches && this.#during(key, call).some((change) => change.version === version);
  }

  /** Follows the address through swaps, which give both of their records the same stamp. */
  #isAlwaysHeld(email: string, period: Period): boolean {
    const histories = KEYS.map((key) => this.#during(key, period));
    const isHeldFrom = (changes: readonly Change[]): boolean => {
      const loss = changes.find(({ content }) => emailOf(content) !== email);
      if (loss === undefined) return true;
      const stamp = stampOf(loss.content);
      // A stamp that recurs belongs to a revert, an import or a migration.
      const isSwap = ({ key, version }: Change): boolean =>
        stamp !== undefined &&
        this.#timeline.changesOf(key).find(({ content }) => stampOf(content) === stamp)?.version === version;
      if (loss === changes[0] || !isSwap(loss)) return false;
      return histories.some((others) => {
        const gain = others.findIndex((change) => isSwap(change) && emailOf(change.content) === email);
        return gain !== -1 && isHeldFrom(others.slice(gain));
      });
    };
    return histories.some(isHeldFrom);
  }

  /** Whether the record got its e-mail address by a claim before the call, and has kept it since. */
  #isFirstHolder(key: string, { beganMs, endedMs }: Period): boolean {
    const latest = this.#changesOf(key).findLast((change) => change.earliestMs <= endedMs && changesEmail(change));
    if (!this.#keepsEntries || latest === undefined || latest.latestMs > beganMs) return false;
    return this.writes.some((call) => this.#claimOf(call, key)?.version === latest.version);
  }

  #faultOfWrite(call: WriteCall): string | undefined {
    const { program, write, keys, error } = call;
    for (const key of keys) {
      const claim = this.#claimOf(call, key);
      if (claim === undefined) continue;
      const period = { beganMs: call.beganMs, endedMs: claim.latestMs };
      const rivals = this.#holders('email', emailOf(claim.content)!, period).filter((holder) => holder !== key);
      if (rivals.length > 0) return `gave ${key} the address of ${rivals.join()}`;
    }
    if (error === undefined || write.mayFailWith?.includes(error.code) || this.#isExcused(error, call))
      return undefined;
    const mayBeRefused = program.kind !== 'plain' && program.kind !== 'knows-tags';
    if (error.code === 'unique-violation' && mayBeRefused && this.#mayHaveRival(call)) return undefined;
    return `failed: ${error.stack}`;
  }

  /** The change by which a writer that knows the unique index gave the record another e-mail address. */
  #claimOf({ program, user }: WriteCall, key: string): Change | undefined {
    if (!program.knowsUniqueIndex || user === undefined) return undefined;
    const change = this.#changesOf(key).find(({ content }) => stampOf(content) === user.stamp);
    return change && changesEmail(change) && emailOf(change.content) !== undefined ? change : undefined;
  }

  /** An invalid record keeps its address. Some writes take theirs from the store, and may meet any holder. */
  #mayHaveRival(call: WriteCall): boolean {
    const { write, keys, user } = call;
    if (!['put', 'leased put', 'create', 'cas'].includes(write.name)) return true;
    const others = KEYS.filter((key) => key !== keys[0]).flatMap((key) => this.#during(key, call));
    return others.some(({ content }) => content === 'invalid' || emailOf(content) === user?.email);
  }

  #isExcused({ code, key = '' }: KvorumError, call: Call): boolean {
    return code === 'invalid-value' && this.#during(`${key}`, call).some(({ content }) => content === 'invalid');
  }

  #unexplainedChanges(key: string): string[] {
    const mayCause = (call: WriteCall, { content, earliestMs, latestMs }: Change): boolean =>
      call.keys.includes(key) &&
      call.beganMs <= latestMs &&
      (call.endedMs >= earliestMs || (call.write === putLeased && content === 'absent'));
    return this.#changesOf(key)
      .filter((change) => !change.isExpiry && !this.writes.some((call) => mayCause(call, change)))
      .map((change) => `no write explains ${describe(change)}`);
  }

  /** The records that had the value throughout the period. */
  #holders(index: IndexName, value: string, period: Period): string[] {
    return KEYS.filter((key) =>
      this.#during(key, period).every(({ content }) => valuesOf(index, content).includes(value)),
    );
  }

  #during(key: string, period: Period): Change[] {
    return this.#timeline.during(`${this.#bucket}/${key}`, period);
  }

  #changesOf(key: string) {
    return this.#timeline.changesOf(`${this.#bucket}/${key}`);
  }

  #about(call: Call, what: string, fault: string | undefined): string[] {
    if (fault === undefined) return [];
    const { program, beganMs, endedMs } = call;
    const records = KEYS.flatMap((key) => this.#during(key, call)).map(describe);
    return [[`${what} by ${program.kind}, ${beganMs} to ${endedMs} ms, ${fault}`, ...records].join('\n  ')];
  }
}

const valuesAskedBy = ({ index, value }: LookUp): string[] => (value === undefined ? VALUES[index] : [value]);
const emailOf = (content: Content): string | undefined => valuesOf('email', content)[0];
const stampOf = (content: Content): number | undefined => (typeof content === 'object' ? content.stamp : undefined);
const changesEmail = ({ content, before }: Change & { before: Content }) => emailOf(content) !== emailOf(before);

function describe({ key, version, content, earliestMs, latestMs }: Change): string {
  return `${key}@${version} = ${JSON.stringify(content)}, from between ${earliestMs} and ${latestMs} ms`;
}
