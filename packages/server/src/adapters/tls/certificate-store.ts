/**
 * Holds the certificates that new connections use, reloads them when their files change, and reports their expiry.
 *
 * Invariants: `current` has passed every check of `loadCertificates`, so a failed reload changes nothing. Reloads run
 * one at a time. Established connections are not touched.
 */
import type { Logger, Metrics } from '@kvorum/common';
import type { CertificateFiles, Certificates } from './load-certificates.ts';
import { loadCertificates } from './load-certificates.ts';
import { fileVersionOf } from './security-file.ts';

const POLL_INTERVAL_MS = 1000;
const HOUR_MS = 3_600_000;
const WARN_INTERVAL_MS = 6 * HOUR_MS;
const KINDS = ['node', 'ca'] as const;

interface StorePorts {
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export class CertificateStore {
  readonly files: CertificateFiles;
  readonly #host: string;
  readonly #ports: StorePorts;
  #current: Certificates;
  /** The version of the files, taken before `current` was read, so that a change during the read is not missed. */
  #loadedFileVersion: string;
  #polledFileVersion: string;
  /** Why the files cannot be loaded. It is reported once per change of the files. */
  #failure: string | undefined;
  #reloading = Promise.resolve();
  #nextReport: NodeJS.Timeout | undefined;

  /** `host` is the one that the node advertises. Rejects with `UnusableSecurityFile`. */
  static async open(files: CertificateFiles, host: string, ports: StorePorts): Promise<CertificateStore> {
    const fileVersion = await fileVersionOf(pathsOf(files));
    return new CertificateStore(files, host, ports, await loadCertificates(files, host), fileVersion);
  }

  private constructor(
    files: CertificateFiles,
    host: string,
    ports: StorePorts,
    loaded: Certificates,
    fileVersion: string,
  ) {
    this.files = files;
    this.#host = host;
    this.#ports = ports;
    this.#current = loaded;
    this.#loadedFileVersion = this.#polledFileVersion = fileVersion;
    this.#reportExpiry();
  }

  get current(): Certificates {
    return this.#current;
  }

  get warnings(): string[] {
    return KINDS.flatMap((certificate) => this.#expiryWarning(certificate, Date.now()) ?? []);
  }

  /** Reloads whether or not the files have changed. Never rejects: the outcome is logged and counted. */
  reload(): Promise<void> {
    return this.#enqueue((fileVersion) => {
      this.#failure = undefined;
      return this.#reload(fileVersion);
    });
  }

  /**
   * Polls until the process ends. File system events would miss a swapped symbolic link, and changes on a network
   * volume.
   */
  watch(): void {
    setTimeout(() => void this.poll().then(() => this.watch()), POLL_INTERVAL_MS).unref();
  }

  /**
   * Reloads changed files once two polls in a row have found them the same, so that a copy in progress can finish. A
   * failed reload is repeated, because a certificate may become valid by itself.
   */
  poll(): Promise<void> {
    return this.#enqueue(async (fileVersion) => {
      const isSettled = fileVersion === this.#polledFileVersion;
      this.#polledFileVersion = fileVersion;
      if (!isSettled) this.#failure = undefined;
      else if (fileVersion !== this.#loadedFileVersion) await this.#reload(fileVersion);
    });
  }

  #enqueue(step: (fileVersion: string) => Promise<void>): Promise<void> {
    this.#reloading = this.#reloading.then(() => fileVersionOf(pathsOf(this.files))).then(step);
    return this.#reloading;
  }

  async #reload(fileVersion: string): Promise<void> {
    const { logger, metrics } = this.#ports;
    try {
      this.#current = await loadCertificates(this.files, this.#host);
    } catch (error) {
      const { message } = error as Error;
      if (message === this.#failure) return;
      this.#failure = message;
      metrics.counter('tls_reloads_total', { outcome: 'failed' }).add(1);
      logger.error(`certificate reload failed, and the previous certificates stay in use: ${message}`);
      return;
    }
    this.#loadedFileVersion = fileVersion;
    const { certificate, authorities, expiresAtMs } = this.#current;
    metrics.counter('tls_reloads_total', { outcome: 'ok' }).add(1);
    logger.info(
      `reloaded the certificates: ${this.files.certFile} has serial number ${certificate.serialNumber} ` +
        `and is valid until ${new Date(expiresAtMs.node).toISOString()}; trusted CAs: ${authorities.length}`,
    );
    this.#reportExpiry();
  }

  /** Repeats itself periodically, and as soon as a warning is due or a certificate expires. */
  #reportExpiry(): void {
    const { logger, metrics } = this.#ports;
    const { expiresAtMs, warnsFromMs } = this.#current;
    const nowMs = Date.now();
    for (const certificate of KINDS) {
      metrics.gauge('tls_certificate_expiry_time_seconds', { certificate }).set(expiresAtMs[certificate] / 1000);
      metrics.gauge('tls_certificate_warning_time_seconds', { certificate }).set(warnsFromMs[certificate] / 1000);
      const warning = this.#expiryWarning(certificate, nowMs);
      if (warning !== undefined) logger[nowMs >= expiresAtMs[certificate] ? 'error' : 'warn'](warning);
    }
    const ahead = [...Object.values(warnsFromMs), ...Object.values(expiresAtMs)].filter((atMs) => atMs > nowMs);
    const delayMs = Math.min(WARN_INTERVAL_MS, ...ahead.map((atMs) => atMs - nowMs));
    clearTimeout(this.#nextReport);
    this.#nextReport = setTimeout(() => this.#reportExpiry(), delayMs).unref();
  }

  #expiryWarning(certificate: (typeof KINDS)[number], nowMs: number): string | undefined {
    const { certFile, caFile } = this.files;
    const { expiresAtMs, warnsFromMs } = this.#current;
    if (nowMs < warnsFromMs[certificate]) return undefined;
    const subject =
      certificate === 'node' ? `the certificate ${certFile}` : `the CA certificate for ${certFile} (${caFile})`;
    const advice = `at ${new Date(expiresAtMs[certificate]).toISOString()}; renew it`;
    return nowMs < expiresAtMs[certificate]
      ? `${subject} expires ${advice}`
      : `new connections fail: ${subject} expired ${advice}`;
  }
}

function pathsOf({ certFile, keyFile, caFile }: CertificateFiles): string[] {
  return [certFile, keyFile, caFile];
}
