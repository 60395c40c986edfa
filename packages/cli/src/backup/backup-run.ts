/** One backup, wherever it goes. State: what the client has reported about it so far. */
import type { BackupKind, TokenReport } from '@kvorum/client';
import type { Summary, SummaryOptions } from '@kvorum/client/internal';
import { keyCounts, ON_SUMMARY, recordBackup } from '@kvorum/client/internal';
import type { KvorumError } from '@kvorum/common';
import { pluralize } from '@kvorum/common/internal';
import { tokenCounts, tokenNotices } from '../access/token-report.ts';
import type { CommandContext } from '../command.ts';
import type { Report } from '../output/report.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { encrypted } from './age/streams.ts';
import { outcomeOf } from './outcome.ts';
import type { Schedule } from './retention.ts';

export interface BackupSettings extends Schedule {
  /** Present for --no-tokens. */
  readonly tokens?: false;
  /** Present for --no-settings. */
  readonly settings?: false;
  readonly snapshot?: boolean;
  /** The public keys to encrypt for, if any. */
  readonly recipients: readonly string[];
}

export class BackupRun {
  readonly #settings: BackupSettings;
  readonly #context: CommandContext;
  readonly #startedMs = performance.now();
  #keys = 0;
  #summary: Summary | undefined;
  #bytes = 0;
  #tokens: TokenReport | undefined;
  #kind: BackupKind | undefined;
  #warning: string | undefined;

  constructor(settings: BackupSettings, context: CommandContext) {
    this.#settings = settings;
    this.#context = context;
  }

  /** Yields the plain backup. */
  async *read({ showsWaits = true } = {}): AsyncGenerator<Uint8Array, void, undefined> {
    const { client, output, timeoutMs, signal, onProgress } = this.#context;
    const { tokens, settings, snapshot } = this.#settings;
    const summary: SummaryOptions = {
      [ON_SUMMARY]: (reported) => {
        this.#summary = reported;
      },
    };
    yield* client.backup({
      ...summary,
      timeoutMs,
      signal,
      tokens,
      settings,
      snapshot,
      onProgress: (keys) => {
        this.#keys = keys;
        onProgress(`backup: ${pluralize(keys, 'key')}`);
      },
      onTokens: (report) => {
        this.#tokens = report;
      },
      onKind: (kind, warning) => {
        this.#kind = kind;
        this.#warning = warning;
      },
      onWait: (message) => {
        if (showsWaits) output.notice(escapeControls(message));
      },
    });
  }

  /** Turns the plain backup into the bytes to store. */
  async *encode(plain: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of encrypted(plain, this.#settings.recipients)) {
      this.#bytes += chunk.length;
      yield chunk;
    }
  }

  /** Tells the cluster that the backup is stored, if it is a whole snapshot. Resolves with the error if that fails. */
  async record(): Promise<KvorumError | undefined> {
    if (this.#kind !== 'snapshot' || this.#warning !== undefined) return undefined;
    const { client, signal } = this.#context;
    return recordBackup(client, { ageMs: performance.now() - this.#startedMs, signal });
  }

  report(file: string, pruned?: number): Report {
    const userKeys = this.#summary?.userKeys ?? this.#keys;
    const warning =
      [this.#warning, this.#summary?.warning].filter((each) => each !== undefined).join('; ') || undefined;
    const contents = `${pluralize(userKeys, 'key')}${tokenCounts(this.#tokens)}, ${this.#bytes} bytes`;
    const place = file === '-' ? 'on standard output' : `in ${file}`;
    const pruning = pruned ? `; pruned ${pluralize(pruned, 'backup')}` : '';
    // The JSON of a snapshot on standard output must stay alone on standard error, where programs parse it.
    const isJsonOnly = this.#context.isJson && this.#kind === 'snapshot';
    const json = {
      command: 'backup',
      file,
      ...keyCounts(this.#keys, userKeys),
      bytes: this.#bytes,
      kind: this.#kind,
      tokens: this.#tokens,
      pruned,
      warning: isJsonOnly ? warning : undefined,
    };
    const lacksTokens = this.#tokens?.status === 'omitted' && this.#tokens.reason !== 'not-requested';
    const isIncomplete = lacksTokens || this.#summary?.isDuringRestore === true || this.#summary?.warning !== undefined;
    const other = isIncomplete ? 'the backup is incomplete' : undefined;
    return {
      ...outcomeOf(this.#context, json, `${contents} ${place}${pruning}`, { other }),
      warning: isJsonOnly ? undefined : warning,
      notices: tokenNotices(this.#tokens),
    };
  }
}
