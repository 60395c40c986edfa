/**
 * Runs `backup --every` until it is stopped.
 *
 * 1. Turns follow the monotonic clock. The wall clock can postpone a turn only once for each backup of another process.
 * 2. A failed turn is retried with growing pauses.
 * 3. A mistake in the setup ends the agent, unless it has stored a backup with that setup.
 * 4. A client belongs to one cluster, so the agent ends when another cluster has replaced its own.
 */
import { recordBackup } from '@kvorum/client/internal';
import { KvorumError, showDuration } from '@kvorum/common';
import type { CommandContext } from '../command.ts';
import { layoutOf } from '../command.ts';
import { progressLog } from '../output/progress-log.ts';
import { withSpinner } from '../output/spinner.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { addBackup } from './add-backup.ts';
import type { BackupSettings } from './backup-run.ts';
import { detailOf } from './file-error.ts';
import type { StoredBackup } from './names.ts';
import { positionOf } from './names.ts';
import { pause } from './pause.ts';
import type { Place } from './place.ts';
import { DiskOutage } from './place.ts';
import { Series, UncheckedBackup } from './series.ts';

const RETRY_MS_MIN = 1000;
const RETRY_MS_MAX = 300_000;
/** An agent takes over when another's latest backup is this many intervals old, which is before the alert fires. */
const TAKEOVER_INTERVALS = 1.5;
const SETUP_CODES = new Set(['unauthenticated', 'forbidden', 'bad-request', 'unsupported']);

type AgentSettings = BackupSettings & { readonly everyMs: number };

export class Agent {
  readonly #place: Place;
  readonly #settings: AgentSettings;
  readonly #context: CommandContext;
  #series: Series | undefined;
  /** The name of the last backup that this agent has stored or waited for. */
  #known: string | undefined;
  /** The highest sequence number that the place had after the last turn. */
  #sequence = 0;
  #hasStored = false;
  #failures = 0;

  constructor(place: Place, settings: AgentSettings, context: CommandContext) {
    this.#place = place;
    this.#settings = settings;
    this.#context = context;
  }

  async run(): Promise<void> {
    const { signal } = this.#context;
    while (!signal.aborted) {
      const pauseMs = await this.#turn().catch((error: unknown) => this.#onFailure(error));
      await pause(pauseMs, signal);
    }
  }

  /** Returns the pause before the next turn. */
  async #turn(): Promise<number> {
    const { client, output, signal, print } = this.#context;
    const { everyMs } = this.#settings;
    const startedMs = performance.now();
    this.#series ??= new Series(this.#place, (await layoutOf(this.#context)).clusterId);
    const series = this.#series;
    // The schedule is recorded first, so that the alert fires even if no backup ever succeeds.
    await recordBackup(client, { everyMs, signal });
    const backups = await series.list();
    this.#warnOfLoss(backups[0]);
    const postponedMs = await this.#postponement(series, await this.#latestAlike(series, backups));
    if (postponedMs > 0) return postponedMs;
    const { name, report } = await withSpinner(
      output,
      'backup ...',
      (onProgress) => addBackup(series, this.#settings, { ...this.#context, onProgress }),
      progressLog(this.#context),
    );
    print(report);
    this.#known = name;
    this.#sequence = positionOf(name).sequence;
    this.#hasStored = true;
    this.#failures = 0;
    return startedMs + everyMs - performance.now();
  }

  /** Pruning never deletes the latest backup, so a lower sequence number means that something else has. */
  #warnOfLoss(latest: StoredBackup | undefined): void {
    const sequence = latest?.sequence ?? 0;
    if (sequence < this.#sequence) {
      const lost = latest === undefined ? 'the earlier backups' : `the backups after number ${sequence}`;
      this.#context.print({
        warning: `${lost} are gone from ${this.#place.locate('')}, and the agent did not delete them; it continues there`,
      });
    }
    this.#sequence = sequence;
  }

  /** Returns the latest recent backup that could be this agent's. One of another schedule may expire too soon. */
  async #latestAlike(series: Series, backups: readonly StoredBackup[]): Promise<StoredBackup | undefined> {
    const { everyMs, keepMs, recipients } = this.#settings;
    const encrypts = recipients.length > 0;
    for (const backup of backups) {
      const ageMs = Date.now() - backup.timeMs;
      if (ageMs < 0 || ageMs >= everyMs) break;
      // Pruning reports an unreadable receipt.
      if (backup.isEncrypted === encrypts && (await series.keepMsOf(backup, () => undefined)) === keepMs) return backup;
    }
    return undefined;
  }

  /** Returns how long a recent backup of an earlier run or of another agent lets this agent wait. */
  async #postponement(series: Series, latest: StoredBackup | undefined): Promise<number> {
    const { everyMs } = this.#settings;
    if (latest === undefined || latest.name === this.#known) return 0;
    const ageMs = Date.now() - latest.timeMs;
    const intervals = this.#known === undefined ? 1 : TAKEOVER_INTERVALS;
    const dueMs = performance.now() + intervals * everyMs - ageMs;
    this.#known = latest.name;
    const observer = { ...this.#context, onProgress: progressLog(this.#context) };
    if (!(await series.isGood(latest, observer))) return 0;
    const leftMs = dueMs - performance.now();
    const left = showDuration(Math.max(1, Math.round(leftMs / 1000)) * 1000);
    this.#context.output.notice(`${this.#place.locate(latest.name)} is recent; the next turn is in ${left}`);
    return leftMs;
  }

  /** Returns the pause before the next attempt, or throws if the agent is to end. */
  async #onFailure(error: unknown): Promise<number> {
    const { signal, print } = this.#context;
    const { everyMs } = this.#settings;
    if (signal.aborted) return 0;
    const message = detailOf(error);
    const isSetup = error instanceof KvorumError ? SETUP_CODES.has(error.code) : !(error instanceof DiskOutage);
    if (isSetup && !this.#hasStored) throw error;
    await this.#refuseReplacement();
    // Quick retries would fill a place that accepts writes and refuses reads.
    const retryInMs =
      error instanceof UncheckedBackup && this.#failures > 0
        ? everyMs
        : Math.min(RETRY_MS_MIN * 2 ** this.#failures, RETRY_MS_MAX, everyMs);
    this.#failures += 1;
    const { code, outcome } = error instanceof KvorumError ? error : { code: 'usage', outcome: 'not-applied' };
    print({
      json: { error: { code, message, outcome }, retryInMs },
      notices: [`backup failed: ${escapeControls(message)}; next attempt in ${showDuration(retryInMs)}`],
    });
    return retryInMs;
  }

  async #refuseReplacement(): Promise<void> {
    const { client, signal, timeoutMs } = this.#context;
    if (client.layout === undefined) return;
    const { clusterId, nodes } = client.layout;
    const addresses = [...client.servers, ...nodes.map(({ address }) => address)];
    const statuses = await Promise.all(
      addresses.map((address) => client.inspect(address, { signal, timeoutMs }).catch(() => undefined)),
    );
    const ids = statuses.map((status) => status?.clusterId).filter(Boolean);
    if (ids.length === 0 || ids.includes(clusterId)) return;
    throw new KvorumError(
      'unavailable',
      `cluster ${ids[0]} has replaced cluster ${clusterId}, whose backups are kept; start the agent again to back up the new one`,
    );
  }
}
