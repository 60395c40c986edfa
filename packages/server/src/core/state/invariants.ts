/**
 * Checks the invariants of one replica. In strict mode, a violation throws. In production, it is only counted and
 * logged, because all replicas apply the same entries: a throw would stop each of them, and again at every replay.
 *
 * The rules for a check are in packages/common/src/invariants.ts.
 *
 * State: the replica's log position, the invariants that were logged, and the checks left for audits.
 */
import type { Counter, GroupId, Logger, Metrics } from '@kvorum/common';
import { InvariantViolation, isStrictMode } from '@kvorum/common/internal';

/** The checks that audits may make per step, on average. Otherwise filling a table would take quadratic time. */
const AUDIT_CHECKS_PER_STEP = 200;

export interface Audited {
  /** Checks the invariants that span the whole structure. */
  audit(invariants: Invariants): void;
}

export class Invariants {
  readonly #group: GroupId;
  readonly #violations: Counter;
  readonly #logger: Logger | undefined;
  readonly #logged = new Set<string>();
  #index = 0;
  #checks = 0;
  /** The checks of earlier audits that the steps since have not paid for. */
  #auditDebt = 0;

  constructor(group: GroupId, metrics: Metrics, logger?: Logger) {
    this.#group = group;
    this.#violations = metrics.counter('invariant_violations_total');
    this.#logger = logger;
  }

  /** Attributes the following violations to this log position. */
  moveTo(index: number): void {
    this.#index = index;
  }

  check(holds: boolean, invariant: string): void {
    if (isStrictMode()) this.#checks += 1;
    if (!holds) this.#report(invariant);
  }

  /** Called after a step. Audits only in strict mode, and after a large audit skips some steps. */
  audit(audited: Audited): void {
    if (!isStrictMode()) return;
    this.#auditDebt = Math.max(0, this.#auditDebt - AUDIT_CHECKS_PER_STEP);
    if (this.#auditDebt > 0) return;
    this.#checks = 0;
    audited.audit(this);
    this.#auditDebt = this.#checks;
  }

  /** The error for a violation, which names the group and the log position. */
  violation(invariant: string, options?: ErrorOptions): InvariantViolation {
    const message = `group ${this.#group} at index ${this.#index} violates an invariant: ${invariant}`;
    return new InvariantViolation(message, options);
  }

  #report(invariant: string): void {
    if (isStrictMode()) throw this.violation(invariant);
    this.#violations.add(1);
    if (this.#logged.has(invariant)) return;
    this.#logged.add(invariant);
    const { message } = this.violation(invariant);
    const fields = { event: 'invariant.violated', group: this.#group, index: this.#index };
    this.#logger?.error(`${message}; the node keeps serving; take a backup, and report this as a bug`, fields);
  }
}
