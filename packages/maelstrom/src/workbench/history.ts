/** The history of a run: the clients' requests and their results. */

/** `fail`: the operation certainly had no effect. `info`: it may take effect at any later time, or never. */
export type Outcome = 'ok' | 'fail' | 'info';

export interface Operation {
  /** The logical client. After an unknown outcome, its worker continues as a new process. */
  readonly process: number;
  /** The node that received the request. */
  readonly node: string;
  /** The operation's name, such as `read`. */
  readonly f: string;
  readonly value: unknown;
  readonly outcome: Outcome;
  /** What the answer said. */
  readonly result: unknown;
  readonly error: string | undefined;
  readonly invokedMs: number;
  readonly endedMs: number;
  /** Whether the operation ran after the load, when the network had healed. */
  readonly isFinal: boolean;
}

/** The result of a workload's checker. */
export interface Verdict {
  /** `unknown` means that the checker had too little or too much data to reach a verdict. */
  readonly valid: boolean | 'unknown';
  /** The violations, each as a sentence that names the operations. */
  readonly problems: readonly string[];
  readonly figures: Readonly<Record<string, unknown>>;
}

/** A verdict that is valid if there are no problems. */
export function verdictOf(problems: readonly string[], figures: Readonly<Record<string, unknown>> = {}): Verdict {
  return { valid: problems.length === 0, problems, figures };
}

/** Describes an operation for messages: "read by process 3 at n1, 1.204 s to 1.207 s". */
export function describe({ f, process, node, invokedMs, endedMs }: Operation): string {
  return `${f} by process ${process} at ${node}, ${seconds(invokedMs)} to ${seconds(endedMs)}`;
}

/** When the first operation began that {@link describe} named in the text; undefined if it names none. */
export function firstTimeIn(text: string): number | undefined {
  const [, time] = /, (\d+\.\d{3}) s to \d/.exec(text) ?? [];
  return time === undefined ? undefined : Number(time) * 1000;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

/** The value that the fraction `share` of the values does not exceed. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
}
