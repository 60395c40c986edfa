/**
 * Turns the records of every format into entries. A record with the members of etcd or Consul is decoded as theirs, in
 * whatever container it comes.
 *
 * State: whether each tool's records are still encoded, the evidence of base64 in what was taken as text, and counts of
 * what was left out.
 * Invariant: each member of a record is used, is a tool's bookkeeping, or is named in a finding.
 */
import { pluralize } from '@kvorum/common/internal';
import type { Format, InputOptions } from './options.ts';
import { Base64Evidence, isEncodedText, isLikelyWord, isPaddedBase64 } from './base64-evidence.ts';
import type { Fields, Findings, Members, OnEntry } from './entry.ts';
import { BadInput, entryOf, lostLifetimes, optionalFields, quote, quoteAll } from './entry.ts';
import type { Tool } from './record-kinds.ts';
import {
  BOOKKEEPING,
  checkIsRecord,
  isAbsentKey,
  isChange,
  isLeased,
  isOwnRecord,
  isSet,
  KEY_NAMES,
  lacksLifetime,
  toolOf,
  USE_EXPORT,
  VALUE_NAMES,
} from './record-kinds.ts';

const TOOL_NAMES = { etcd: 'etcd', consul: 'Consul' };
const IGNORED_NAMES_MAX = 100;
const LEASED_NAMES_MAX = 5;
const KNOWN_NAMES = new Set<string>([...BOOKKEEPING, ...optionalFields, 'lease']);

export interface RecordOrigin {
  /** The format that the user has named, or that the text around the records proves. */
  readonly known: Format | undefined;
  /** The format that takes these records as text. */
  readonly plain: Format;
  /** What holds the records. `export` writes lines, and Consul an array. */
  readonly container?: 'lines' | 'array';
}

/** The error for records that have the members of etcd or Consul, but not their base64. */
export class NotEncoded extends BadInput {}

export class RecordDecoder {
  readonly #origin: RecordOrigin;
  readonly #onEntry: OnEntry;
  readonly #leasedAsPermanent: boolean;
  /** Whether the input is JSON whose format the user has not named. */
  readonly #refusesReads: boolean;
  /**
   * Whether each tool's records are base64. Its first record decides, because a filter may have decoded the keys and
   * values and kept the other members.
   */
  readonly #isEncoded: Partial<Record<Tool, boolean>> = {};
  /** The tool of the records that have its members and were not decoded as its own. */
  #undecoded: Tool | undefined;
  #hasOwnRecords = false;
  /** Whether every value that was decoded as Consul's could also be plain text. Undefined before the first. */
  #hasOnlyWords: boolean | undefined;
  readonly #keys = new Base64Evidence();
  readonly #values = new Base64Evidence();
  readonly #ignored = new Set<string>();
  readonly #counts = { etcd: 0, etcdValues: 0, absent: 0, nulls: 0, leased: 0, flagged: 0, changes: 0 };
  readonly #leasedNames: string[] = [];

  constructor(origin: RecordOrigin, onEntry: OnEntry, { format, leasedAsPermanent = false }: InputOptions = {}) {
    this.#origin = origin;
    this.#onEntry = onEntry;
    this.#leasedAsPermanent = leasedAsPermanent;
    this.#refusesReads = format === undefined && origin.plain.startsWith('json');
  }

  /** The number of keys that were left out because they have a lease. */
  get leased(): number {
    return this.#counts.leased;
  }

  get format(): Format {
    const { known, plain } = this.#origin;
    if (known === 'etcd' || known === 'consul') return known;
    return this.#isEncoded.etcd ? 'etcd' : this.#isEncoded.consul ? 'consul' : plain;
  }

  /** Decodes one record. Throws a BadInput. */
  readonly add = (members: Members, line: number): void => {
    const keyName = KEY_NAMES.find((name) => typeof members[name] === 'string');
    const valueName =
      VALUE_NAMES.find((name) => typeof members[name] === 'string') ?? VALUE_NAMES.find((name) => name in members);
    checkIsRecord(members, line);
    if (keyName === undefined) throw new BadInput(line, 'the record has no "key"');
    if (valueName === undefined && isAbsentKey(members)) {
      this.#counts.absent += 1;
      return;
    }
    const [key, given] = [members[keyName] as string, valueName && members[valueName]];
    const tool = toolOf(members);
    const decodedAs = this.#decodingOf(tool, key, given ?? '', line);
    const origin = tool ?? decodedAs;
    // etcd omits an empty value, and Consul prints null for it.
    const value = given === null ? (origin ? '' : 'null') : (given ?? (origin === 'etcd' ? '' : undefined));
    if (value === undefined) {
      const hint =
        origin === undefined && isEncodedText(key) ? '; if it is from etcd, give --format etcd to decode it' : '';
      throw new BadInput(line, `the key ${quote(key)} has no "value"${hint}`);
    }
    if (this.#refusesReads && tool === undefined && lacksLifetime(members)) {
      const remedy = `${USE_EXPORT}, or give --format ${this.#origin.plain} to import the records as they are`;
      throw new BadInput(line, `the output of a read lacks TTLs and leases, so the keys would never expire; ${remedy}`);
    }
    const fields: Fields = { key, value };
    for (const name of optionalFields) fields[name] = members[name] ?? undefined;
    if (decodedAs === 'etcd' || keyName === 'keyBase64') fields.keyEncoding ||= 'base64';
    if (decodedAs !== undefined || valueName === 'valueBase64') fields.encoding ||= 'base64';
    const entry = entryOf(line, fields);
    if (isLeased(members, origin) && !this.#leasedAsPermanent) {
      this.#counts.leased += 1;
      if (this.#counts.leased <= LEASED_NAMES_MAX) this.#leasedNames.push(quote(entry.key));
    } else this.#onEntry(members['found'] === 'false' ? { ...entry, isVoid: true } : entry);

    if (decodedAs === 'consul' && value !== '')
      this.#hasOnlyWords = this.#hasOnlyWords !== false && isLikelyWord(value);
    if (tool === undefined) this.#hasOwnRecords ||= isOwnRecord(members);
    else if (tool !== decodedAs && value !== '') this.#undecoded = tool;
    if (!fields.keyEncoding && tool !== 'consul' && (tool || this.#keys.isAllValid)) this.#keys.add(key);
    if (!fields.encoding && given && (tool || this.#values.isAllValid)) this.#values.add(given);
    if (isChange(members)) this.#counts.changes += 1;
    if (given === null && origin === undefined) this.#counts.nulls += 1;
    if (origin === 'etcd') this.#counts.etcd += 1;
    if (origin === 'etcd' && value !== '') this.#counts.etcdValues += 1;
    this.#noteLeftOut(members, [keyName, valueName], origin);
  };

  /** Ends the input. Throws a BadInput if a tool's base64 would be stored as text. */
  end(): Findings {
    const doubt = this.#checkEvidence();
    const { etcd, etcdValues, absent, nulls, leased, flagged, changes } = this.#counts;
    const tool = this.#origin.known === undefined ? this.#undecoded : undefined;
    const ignored = [...this.#ignored];
    const leasedNames = this.#leasedNames.join(', ') + (leased > LEASED_NAMES_MAX ? ' and more' : '');
    const warnings = [
      doubt,
      changes > 0 &&
        `${pluralize(changes, 'record')} of a watch or the history may have been undone since; for the current keys, ${USE_EXPORT}`,
      tool && `the records have the members of ${TOOL_NAMES[tool]}, but are not base64; they are taken as text`,
      ignored.length > 0 && `ignored the member${ignored.length > 1 ? 's' : ''} ${quoteAll(ignored)}`,
      absent > 0 && `left out ${pluralize(absent, 'key')} that did not exist`,
      nulls > 0 && `null is stored as the text "null", for ${pluralize(nulls, 'key')}`,
      etcd > 0 && etcdValues === 0 && 'all values are empty; was the file written with --keys-only?',
    ].filter((warning) => typeof warning === 'string');
    const omissions = [
      leased > 0 &&
        `left out ${pluralize(leased, 'key')} with a lease or session, whose holder belongs to the source: ${leasedNames}; --leased-as-permanent imports such keys without it`,
      flagged > 0 && `the Consul flags of ${pluralize(flagged, 'key')} are dropped, because keys have no flags here`,
    ].filter((omission) => typeof omission === 'string');
    return { warnings, omissions: [...omissions, ...lostLifetimes(ignored)] };
  }

  #decodingOf(tool: Tool | undefined, key: string, value: string, line: number): Tool | undefined {
    const { known } = this.#origin;
    if (known === 'etcd' && tool === 'consul')
      throw new BadInput(line, 'the record is from Consul; give --format consul to decode it');
    if (known !== undefined) return known === 'etcd' || known === 'consul' ? known : undefined;
    if (tool === undefined || (tool === 'consul' && value === '')) return tool;
    const isEncoded = (this.#isEncoded[tool] ??= tool === 'etcd' ? isEncodedText(key) : isPaddedBase64(value));
    if (!isEncoded) return undefined;
    const plain = (tool === 'etcd' ? [key, value] : [value]).find((text) => !isPaddedBase64(text));
    if (plain === undefined) return tool;
    const remedy = `import the unchanged output of ${TOOL_NAMES[tool]}, or give --format ${this.#origin.plain} if all keys and values are text`;
    throw new NotEncoded(line, `${quote(plain)} is not base64, unlike what precedes it; ${remedy}`);
  }

  #noteLeftOut(members: Members, used: readonly (string | undefined)[], origin: Tool | undefined): void {
    for (const name in members) {
      if (used.includes(name) || members[name] === null) continue;
      if (origin === 'consul' && /^[fF]lags$/.test(name)) this.#counts.flagged += Number(isSet(members[name]));
      else if (origin === 'consul' && name === 'Session') continue;
      else if (!KNOWN_NAMES.has(name) && this.#ignored.size < IGNORED_NAMES_MAX) this.#ignored.add(name);
    }
  }

  /** Returns a warning if the text could be base64, and throws if it can hardly be anything else. */
  #checkEvidence(): string | undefined {
    const [{ known, plain, container }, tool, keys, values] = [this.#origin, this.#undecoded, this.#keys, this.#values];
    if (known === undefined && this.#hasOnlyWords === true) {
      const remedy = `give --format consul to decode them, or --format ${plain} to keep them`;
      throw new NotEncoded(
        undefined,
        `the records have the members of Consul, but their values look like text; ${remedy}`,
      );
    }
    // A named format settles the doubt, unless the members contradict it.
    if (tool === undefined && (this.#hasOwnRecords || (known !== undefined && known !== 'consul'))) return undefined;
    const isSuspect = (evidence: Base64Evidence): boolean =>
      evidence.isMostlyEncodedText
        ? evidence.isAllValid || tool === 'etcd'
        : evidence.isAllValid && evidence.hasPaddedText;
    const doubt = (what: string, { example = '' }: Base64Evidence, format: Tool, refuses: boolean): string => {
      const problem = `the ${what}, such as ${quote(example)}, look like base64`;
      const remedy = `give --format ${format} to decode them`;
      if (tool === undefined && known === undefined && !refuses) return `${problem}, but are taken as text; ${remedy}`;
      const canKeep = known === undefined && (tool === undefined || !(isSuspect(keys) || isSuspect(values)));
      throw new BadInput(undefined, `${problem}; ${remedy}${canKeep ? `, or --format ${plain} to keep them` : ''}`);
    };
    // An export of 0.3 has no member that marks it.
    const mayBeExport = container === 'lines' && this.#ignored.size === 0 && this.#counts.nulls === 0;
    const mayBeBinary = tool === 'etcd' && known === undefined && keys.isAllValid && values.isAllValid;
    if (isSuspect(keys) || mayBeBinary) {
      if (values.isAllValid || isSuspect(values))
        return doubt('keys and values', keys, 'etcd', !mayBeExport && isSuspect(values));
      const problem = 'the keys are base64, but the values are not; import the unchanged output of etcd';
      if (tool === 'etcd') throw new BadInput(undefined, problem);
      if (known === undefined && keys.hasPaddedText) return 'the keys look like base64, but are taken as text';
    }
    const isConsulsShape = container === 'array' && values.isAllEncodedText;
    return isSuspect(values) ? doubt('values', values, 'consul', isConsulsShape) : undefined;
  }
}
