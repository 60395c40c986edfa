/**
 * Holds the certificates that new connections use, reloads them, and reports their expiry.
 *
 * Invariants: `current` has passed every check of `loadCertificates`, so a failed reload changes nothing. Reloads run one at a time.
 * Established connections are not touched.
 */
import type { Logger, Metrics } from '@kvorum/common';
import type { CertificateFiles, Certificates } from './load-certificates.ts';
import { loadCertificates } from './load-certificates.ts';

const HOUR_MS = 3_600_000;
const WARN_BEFORE_EXPIRY_MS = 30 * 24 * HOUR_MS;
const WARN_INTERVAL_MS = 6 * HOUR_MS;

interface StorePorts {
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export class CertificateStore {
  readonly files: CertificateFiles;
  readonly #host: string;
  readonly #ports: StorePorts;
  #current: Certificates;
  #reloading = Promise.resolve();

  /** `host` is the one that the node advertises. Rejects with `UnusableSecurityFile`. */
  static async open(files: CertificateFiles, host: string, ports: StorePorts): Promise<CertificateStore> {
    return new CertificateStore(files, host, ports, await loadCertificates(files, host));
  }

  private constructor(files: CertificateFiles, host: string, ports: StorePorts, loaded: Certificates) {
    this.files = files;
    this.#host = host;
    this.#ports = ports;
    this.#current = loaded;
    this.#watchExpiry();
  }

  get current(): Certificates {
    return this.#current;
  }

  /** Never rejects: the outcome is logged and counted. */
  reload(): Promise<void> {
    this.#reloading = this.#reloading.then(() => this.#reload());
    return this.#reloading;
  }

  async #reload(): Promise<void> {
    const { logger, metrics } = this.#ports;
    try {
      this.#current = await loadCertificates(this.files, this.#host);
    } catch (error) {
      metrics.counter('tls_reloads_total', { outcome: 'failed' }).add(1);
      logger.error(`certificate reload failed, and the previous certificates stay in use: ${(error as Error).message}`);
      return;
    }
    const { certificate, authorities, expiresAtMs } = this.#current;
    metrics.counter('tls_reloads_total', { outcome: 'ok' }).add(1);
    logger.info(
      `reloaded the certificates: ${this.files.certFile} has serial number ${certificate.serialNumber} ` +
        `and is valid until ${new Date(expiresAtMs.node).toISOString()}; trusted CAs: ${authorities.length}`,
    );
    this.#reportExpiry();
  }

  #watchExpiry(): void {
    this.#reportExpiry();
    setTimeout(() => this.#watchExpiry(), WARN_INTERVAL_MS).unref();
  }

  #reportExpiry(): void {
    const { logger, metrics } = this.#ports;
    const { certFile, caFile } = this.files;
    const subjects = { node: `the certificate ${certFile}`, ca: `the CA certificate for ${certFile} (${caFile})` };
    for (const certificate of ['node', 'ca'] as const) {
      const expiresAtMs = this.#current.expiresAtMs[certificate];
      metrics.gauge('tls_certificate_expiry_time_seconds', { certificate }).set(expiresAtMs / 1000);
      const leftMs = expiresAtMs - Date.now();
      const advice = `at ${new Date(expiresAtMs).toISOString()}; renew it and send SIGHUP`;
      if (leftMs < 0) logger.error(`new connections fail: ${subjects[certificate]} expired ${advice}`);
      else if (leftMs < WARN_BEFORE_EXPIRY_MS) logger.warn(`${subjects[certificate]} expires ${advice}`);
    }
  }
}
