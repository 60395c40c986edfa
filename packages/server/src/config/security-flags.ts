/**
 * Decides which files secure a node. Any security option without a complete set of files is an error, so that a node
 * never starts half-secured.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { ConfigError } from './setting.ts';

export interface SecurityFlags {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  /** The file that holds the SHA-256 hash of the first admin token, in hexadecimal. */
  readonly adminHashFile?: string;
  /** A client certificate counts as a node only if it is valid for one of these names. */
  readonly peerNames?: readonly string[];
  /** Plaintext and anonymous clients are still served, until the cluster enforces security. */
  readonly isTransitional: boolean;
}

export interface SecurityOptions {
  readonly securityDir?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
  readonly tlsPeerNames?: readonly string[];
  readonly adminHashFile?: string;
  readonly securityTransition?: boolean;
}

/** Returns undefined if no security option is given. */
export function securityFlags(options: SecurityOptions): SecurityFlags | undefined {
  const { securityDir, tlsPeerNames: peerNames, securityTransition: isTransitional = false } = options;
  const inDirectory = (name: string): string | undefined => securityDir && path.join(securityDir, name);
  const {
    tlsCert: certFile = inDirectory('node.crt'),
    tlsKey: keyFile = inDirectory('node.key'),
    tlsCa: caFile = inDirectory('ca.crt'),
    adminHashFile = ifExists(inDirectory('admin.token.sha256')),
  } = options;
  if (ifExists(inDirectory('ca.key')) && !ifExists(certFile)) {
    throw new ConfigError(`--security-dir ${securityDir} holds the CA; name the folder of this host inside it`);
  }
  if (certFile !== undefined && keyFile !== undefined && caFile !== undefined) {
    return {
      certFile,
      keyFile,
      caFile,
      isTransitional,
      ...(adminHashFile && { adminHashFile }),
      ...(peerNames && { peerNames }),
    };
  }
  const files = Object.entries({ '--tls-cert': certFile, '--tls-key': keyFile, '--tls-ca': caFile });
  const others = Object.entries({
    '--tls-peer-names': peerNames,
    '--admin-hash-file': adminHashFile,
    '--security-transition': isTransitional,
  });
  const firstGiven = [...files, ...others].find(([, value]) => Boolean(value));
  if (firstGiven === undefined) return undefined;
  const [givenFlag] = firstGiven;
  const missing = files.filter(([, file]) => file === undefined).map(([flag]) => flag);
  const missingFlags = new Intl.ListFormat('en-GB').format(missing);
  throw new ConfigError(`${givenFlag} also needs ${missingFlags}, or else --security-dir`);
}

function ifExists(file: string | undefined): string | undefined {
  return file !== undefined && existsSync(file) ? file : undefined;
}
