/** Host folders for tests, as `--security-dir` takes them: valid, expired, foreign or for another name. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { CertificateOptions, Identity } from '@kvorum/security';
import { createAuthority, issueCertificate } from '@kvorum/security';

export const inDays = (days: number): Date => new Date(Date.now() + days * 24 * 3_600_000);

/** `ca`, `cert` and `key` are PEM, so a host can be spread into the options of `tls.connect`. */
export interface TestHost extends Identity {
  readonly ca: string;
  readonly directory: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
}

export class TestAuthority {
  readonly identity: Identity;
  /** The token whose hash is in each host folder. */
  readonly adminToken = `kvorum_${randomBytes(32).toString('base64url')}`;
  readonly #parent: string;

  /** The host folders are made in `parent`, which must exist and which the caller removes. */
  static async create(parent: string): Promise<TestAuthority> {
    return new TestAuthority(parent, await createAuthority({ notBefore: inDays(-10) }));
  }

  constructor(parent: string, identity: Identity) {
    this.#parent = parent;
    this.identity = identity;
  }

  /** By default valid for 127.0.0.1 and localhost. */
  async host(options: Partial<CertificateOptions> = {}, issuer = this.identity): Promise<TestHost> {
    const { cert, key } = await issueCertificate(issuer, { names: ['127.0.0.1', 'localhost'], ...options });
    const ca = this.identity.cert;
    const directory = mkdtempSync(path.join(this.#parent, 'host-'));
    const write = (name: string, text: string): string => {
      writeFileSync(path.join(directory, name), text, { mode: 0o600 });
      return path.join(directory, name);
    };
    write('admin.token.sha256', `${createHash('sha256').update(this.adminToken).digest('hex')}\n`);
    const files = { certFile: write('node.crt', cert), keyFile: write('node.key', key), caFile: write('ca.crt', ca) };
    return { cert, key, ca, directory, ...files };
  }

  expiredHost(): Promise<TestHost> {
    return this.host({ notBefore: inDays(-2), notAfter: inDays(-1) });
  }

  misnamedHost(): Promise<TestHost> {
    return this.host({ names: ['elsewhere.test'] });
  }

  /** It trusts this CA, but another one has signed its certificate. */
  async foreignHost(): Promise<TestHost> {
    return this.host({}, await createAuthority());
  }
}
