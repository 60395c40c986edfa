/** The query for what one group holds under each quota. Leaders send it in their surveys (quota-account.ts). */
import { QUOTA_PREFIX_BYTES_MAX, QUOTAS_MAX } from '../settings/limits.ts';
import type { AnswerDefinition, Definition } from './definitions.ts';
import { keylessProblem } from './definitions.ts';
import { readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import type { Use } from './usage.ts';

/** @internal */
export interface QuotaUseQuery {
  readonly type: 'quota-use';
  readonly key: Uint8Array;
  /** The lowest layout epoch that the answering node must have. */
  readonly epoch: number;
  /** Whether the leader flushes first, so that only intents are pending. */
  readonly isExact: boolean;
  /** Asks about the intent with this revision instead: `pending` is then what it adds, and `stored` what it frees. */
  readonly intent?: number | undefined;
}

/** @internal */
export interface GroupUse {
  readonly prefix: string;
  /** Whether the replica has counted the keys that are older than the quota. Until then, `stored` is too low. */
  readonly isCounted: boolean;
  readonly stored: Use;
  /** The most that unflushed changes and intents add to `stored`. */
  readonly pending: Use;
}

/** @internal */
export interface QuotaUseAnswer {
  readonly type: 'quota-use';
  readonly uses: readonly GroupUse[];
}

export const quotaUseQuery: Definition<QuotaUseQuery> = {
  tag: 9,
  displayName: 'a quota',
  metricLabel: 'get',
  // The status shows the same figures to every role.
  scope: () => [],
  isGroupAddressed: true,
  write: (writer, { epoch, isExact, intent }) => writeOptionalUint(writer.uint(epoch).bool(isExact), intent),
  read: (reader, key) => ({
    type: 'quota-use',
    key,
    epoch: reader.uint(),
    isExact: reader.bool(),
    intent: readOptionalUint(reader),
  }),
  problem: keylessProblem,
  targetProblem: ({ epoch }, { layout }) =>
    epoch > layout.epoch ? { code: 'unavailable', message: 'this node has not seen the latest quotas yet' } : undefined,
};

export const quotaUseAnswer: AnswerDefinition<QuotaUseAnswer> = {
  write: (writer, { uses }) =>
    void writer.list(uses, (w, { prefix, isCounted, stored, pending }) =>
      w.text(prefix).bool(isCounted).uint(stored.keys).uint(stored.bytes).uint(pending.keys).uint(pending.bytes),
    ),
  read: (reader) => ({
    type: 'quota-use',
    uses: reader.list(QUOTAS_MAX, (r) => ({
      prefix: r.text(QUOTA_PREFIX_BYTES_MAX),
      isCounted: r.bool(),
      stored: { keys: r.uint(), bytes: r.uint() },
      pending: { keys: r.uint(), bytes: r.uint() },
    })),
  }),
  payloadBytes: ({ uses }) => uses.reduce((sum, { prefix }) => sum + prefix.length, 0),
};
