/**
 * Loads and rotates the CA of a security directory.
 *
 * State: ca.crt is the bundle of trusted CAs, and ca.key selects the one that signs. The bundle has more than one
 * certificate only during a rotation.
 * Invariant: the bundle holds the certificate of ca.key, also after a command was interrupted.
 */
import type { KeyObject } from 'node:crypto';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Identity } from './certificates.ts';
import { createAuthority } from './certificates.ts';
import { FILES, hostFolders, read, write } from './files.ts';
import { SetupError } from './setup-error.ts';

export interface Authority {
  readonly identity: Identity;
  readonly certificate: X509Certificate;
  readonly bundle: readonly X509Certificate[];
}

export function loadAuthority(directory: string): Authority {
  const keyFile = path.join(directory, FILES.caKey);
  if (!existsSync(keyFile)) {
    throw new SetupError(`${keyFile} does not exist; name the directory that "kvorum security init" created`);
  }
  const key = read(directory, FILES.caKey);
  const privateKey = parseKey(key, keyFile);
  const bundle = readCertificates(directory, FILES.caCert);
  const certificate = bundle.find((each) => each.checkPrivateKey(privateKey));
  if (certificate === undefined) {
    throw new SetupError(`${keyFile} is not the key of any certificate in ${FILES.caCert}; restore both from one copy`);
  }
  return { identity: { cert: certificate.toString(), key }, certificate, bundle };
}

/** Creates a CA that signs from now on, and adds it to every bundle. */
export async function startRotation(directory: string): Promise<void> {
  const { identity, bundle } = loadAuthority(directory);
  if (bundle.length > 1) {
    throw new SetupError(`a CA rotation is in progress in ${directory}; renew every host, then run it with --finish`);
  }
  const next = await createAuthority();
  writeBundle(directory, next.cert + identity.cert, next.key);
}

/** Removes all but the signing CA from every bundle. */
export function finishRotation(directory: string): void {
  const { identity, certificate, bundle } = loadAuthority(directory);
  if (bundle.length === 1) {
    throw new SetupError(`no CA rotation is in progress in ${directory}; start one without --finish`);
  }
  const stale = hostFolders(directory).filter(
    (folder) => !readCertificates(folder, FILES.nodeCert)[0].verify(certificate.publicKey),
  );
  if (stale.length > 0) {
    throw new SetupError(
      `the old CA signed the certificates in ${stale.join(', ')}; run "kvorum security renew" and install the new ones first, ` +
        'or delete the folders of retired hosts',
    );
  }
  writeBundle(directory, identity.cert);
}

export function readCertificates(folder: string, name: string): [X509Certificate, ...X509Certificate[]] {
  const [first = '', ...rest] =
    read(folder, name).match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  try {
    return [new X509Certificate(first), ...rest.map((pem) => new X509Certificate(pem))];
  } catch (cause) {
    throw new SetupError(`${path.join(folder, name)} is not a PEM certificate; restore it from a copy`, { cause });
  }
}

/** The top files come last, so that an interrupted command can be repeated. `key` replaces the key of the CA. */
function writeBundle(directory: string, bundle: string, key?: string): void {
  const files = { [FILES.caCert]: bundle };
  write([
    ...hostFolders(directory).map((folder) => ({ folder, files })),
    { folder: directory, files: key === undefined ? files : { ...files, [FILES.caKey]: key } },
  ]);
}

function parseKey(pem: string, file: string): KeyObject {
  let key: KeyObject;
  try {
    key = createPrivateKey(pem);
  } catch (cause) {
    throw new SetupError(`${file} is not an unencrypted PEM private key; restore it from a copy`, { cause });
  }
  if (key.asymmetricKeyDetails?.namedCurve === 'prime256v1') return key;
  throw new SetupError(`${file} is not an ECDSA P-256 key; issue certificates with the tools of that CA instead`);
}
