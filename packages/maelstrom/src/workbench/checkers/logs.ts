/**
 * Checks Kafka-style logs: each offset has one record, each record has one offset, polls are in order and without gaps,
 * and every acknowledged record is read. The anomalies have the names of Jepsen's kafka workload. Precommitted reads
 * and cycles (G1c) are omitted, because they need transactions of several operations, which this workload does not
 * send.
 *
 * `empty-poll` is not one of Jepsen's anomalies. It reports a reply on which Jepsen crashes: the search for lost writes
 * looks up the highest message read from each key that a poll returned, and throws if there is none.
 */
import type { Operation, Verdict } from '../history.ts';
import { describe, verdictOf } from '../history.ts';

/** The records that a poll returned, by key. */
export type Records = Readonly<Record<string, readonly (readonly [offset: number, record: unknown])[]>>;

/** What is known of one key. */
interface Log {
  readonly recordAt: Map<number, string>;
  readonly offsetOf: Map<string, number>;
  readonly polled: Set<string>;
}

export function checkLogs(operations: readonly Operation[]): Verdict {
  const checker = new LogsChecker();
  const sorted = [...operations].sort((a, b) => a.endedMs - b.endedMs);
  for (const operation of sorted) checker.note(operation);
  for (const operation of sorted) checker.judge(operation);
  return verdictOf(checker.problems, { records: checker.records });
}

class LogsChecker {
  readonly problems: string[] = [];
  readonly #logs = new Map<string, Log>();
  readonly #failed = new Set<string>();
  readonly #sent = new Set<string>();
  /** Keys that were reported as `empty-poll`. */
  readonly #emptyKeys = new Set<string>();
  /** By process and key: the last offset that the process polled, and the last one that its send was assigned. */
  readonly #lastPolled = new Map<string, number>();
  readonly #lastSent = new Map<string, number>();

  get records(): number {
    return [...this.#logs.values()].reduce((sum, log) => sum + log.offsetOf.size, 0);
  }

  /** The first pass: records which record is at which offset. */
  note(operation: Operation): void {
    const { f, value, result, outcome } = operation;
    if (f === 'send') {
      const [key, record] = value as [string, unknown];
      this.#sent.add(nameOf(key, record));
      if (outcome === 'ok') this.#place(operation, key, result as number, record);
      if (outcome === 'fail') this.#failed.add(nameOf(key, record));
    } else if (f === 'poll' && outcome === 'ok') {
      for (const [key, pairs] of Object.entries(result as Records)) {
        for (const [offset, record] of pairs) {
          this.#place(operation, key, offset, record);
          this.#log(key).polled.add(JSON.stringify(record));
        }
      }
    }
  }

  #place(operation: Operation, key: string, offset: number, record: unknown): void {
    const log = this.#log(key);
    const text = JSON.stringify(record);
    const there = log.recordAt.get(offset);
    const elsewhere = log.offsetOf.get(text);
    if (there !== undefined && there !== text)
      this.#complain(operation, `inconsistent-offsets: offset ${offset} of key ${key} is ${text}, and was ${there}`);
    if (elsewhere !== undefined && elsewhere !== offset)
      this.#complain(operation, `duplicate: ${text} of key ${key} is at offset ${offset}, and at ${elsewhere}`);
    log.recordAt.set(offset, text);
    log.offsetOf.set(text, offset);
  }

  judge(operation: Operation): void {
    const { f, process, value, result, outcome } = operation;
    if (outcome !== 'ok') return;
    if (f === 'assign') for (const key of result as string[]) this.#lastPolled.delete(`${process} ${key}`);
    if (f === 'poll')
      for (const [key, pairs] of Object.entries(result as Records)) this.#judgePoll(operation, key, pairs);
    if (f !== 'send') return;
    const [key, record] = value as [string, unknown];
    const last = this.#lastSent.get(`${process} ${key}`) ?? -1;
    if ((result as number) <= last)
      this.#complain(operation, `nonmonotonic-send: got offset ${String(result)} of key ${key} after ${last}`);
    this.#lastSent.set(`${process} ${key}`, result as number);
    if (this.#log(key).polled.has(JSON.stringify(record))) return;
    const highest = Math.max(...[...this.#log(key).polled].map((text) => this.#log(key).offsetOf.get(text) ?? -1));
    const what = (result as number) < highest ? 'lost-write' : 'unseen';
    this.#complain(operation, `${what}: nobody read ${JSON.stringify(record)}, offset ${String(result)} of key ${key}`);
  }

  #judgePoll(operation: Operation, key: string, pairs: Records[string]): void {
    if (this.#log(key).polled.size === 0 && !this.#emptyKeys.has(key)) {
      this.#emptyKeys.add(key);
      const remedy = "Maelstrom's checker crashes on that, so omit keys without messages";
      this.#complain(operation, `empty-poll: key ${key} was answered with [] and never with a message; ${remedy}`);
    }
    const place = `${operation.process} ${key}`;
    for (const [offset, record] of pairs) {
      if (!this.#sent.has(nameOf(key, record)))
        this.#complain(operation, `unsent: read ${JSON.stringify(record)} of key ${key}, which nobody sent`);
      if (this.#failed.has(nameOf(key, record)))
        this.#complain(operation, `G1a: read ${JSON.stringify(record)} of key ${key}, whose send was refused`);
      const last = this.#lastPolled.get(place);
      if (last !== undefined && offset <= last)
        this.#complain(operation, `nonmonotonic-poll: read offset ${offset} of key ${key} after ${last}`);
      else if (last !== undefined) {
        for (let between = last + 1; between < offset; between += 1) {
          if (!this.#log(key).recordAt.has(between)) continue;
          this.#complain(operation, `poll-skip: read offset ${offset} of key ${key} after ${last}, and not ${between}`);
          break;
        }
      }
      this.#lastPolled.set(place, offset);
    }
  }

  #log(key: string): Log {
    let log = this.#logs.get(key);
    if (log === undefined) this.#logs.set(key, (log = { recordAt: new Map(), offsetOf: new Map(), polled: new Set() }));
    return log;
  }

  #complain(operation: Operation, problem: string): void {
    this.problems.push(`${problem} (${describe(operation)})`);
  }
}

function nameOf(key: string, record: unknown): string {
  return `${key} ${JSON.stringify(record)}`;
}
