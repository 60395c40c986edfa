/**
 * Creates a security directory, and issues and renews the folders of its hosts. files.ts describes the layout.
 *
 * Invariants: a command validates all its input before its one `write`. Only renewal replaces a file.
 */
import { createHash, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Authority } from './authority.ts';
import { loadAuthority, readCertificates } from './authority.ts';
import type { Validity } from './certificates.ts';
import { createAuthority, inDays, issueCertificate, namesOf, NODE_DAYS } from './certificates.ts';
import type { FolderUpdate } from './files.ts';
import { FILES, hostFolder, hostFolders, read, write } from './files.ts';
import { checkAltNames, checkHosts, distinct } from './names.ts';
import { SetupError } from './setup-error.ts';

export interface HostOptions extends Validity {
  readonly hosts: readonly string[];
  /** Further names in each certificate, such as that of a load balancer. */
  readonly altNames?: readonly string[];
}

export interface IssuedHost {
  readonly folder: string;
  readonly names: readonly string[];
  readonly notAfter: Date;
}

type Request = Omit<IssuedHost, 'notAfter'>;

/** Writes a new CA, an admin token and the hosts' folders. The validity applies to the hosts' certificates. */
export async function initDirectory(directory: string, options: HostOptions): Promise<IssuedHost[]> {
  refuseExisting(
    [FILES.caKey, FILES.caCert, FILES.adminToken].map((name) => path.join(directory, name)),
    'use "kvorum security issue" to add a host, or name a new directory',
  );
  const requests = newHosts(directory, options);
  const identity = await createAuthority();
  const certificate = new X509Certificate(identity.cert);
  const token = newToken();
  const hash = (existsSync(directory) ? adminHash(directory) : undefined) ?? hashLine(token);
  const { hosts, updates } = await certify({ identity, certificate, bundle: [certificate] }, hash, requests, options);
  const files = { [FILES.caKey]: identity.key, [FILES.caCert]: identity.cert, [FILES.adminToken]: `${token}\n` };
  write([{ folder: directory, files }, ...updates]);
  return hosts;
}

/** Adds hosts. They get the alternative names that the existing hosts share, and those in `altNames`. */
export async function issueHosts(directory: string, options: HostOptions): Promise<IssuedHost[]> {
  loadAuthority(directory);
  const altNames = [...sharedAltNames(directory), ...(options.altNames ?? [])];
  return issue(directory, newHosts(directory, { ...options, altNames }), options);
}

/**
 * Replaces the key and certificate of the given hosts, or of all. They keep their names, unless `altNames` is given.
 */
export async function renewHosts(directory: string, options: Partial<HostOptions> = {}): Promise<IssuedHost[]> {
  loadAuthority(directory);
  const altNames = options.altNames && checkAltNames(options.altNames);
  const folders = options.hosts && checkHosts(options.hosts).map((host) => hostFolder(directory, host));
  const requests = (folders ?? hostFolders(directory)).map((folder) => {
    if (!existsSync(path.join(folder, FILES.nodeCert))) {
      throw new SetupError(`${folder} holds no certificate to renew; use "kvorum security issue" to add a host`);
    }
    const names = namesIn(folder);
    return { folder, names: altNames === undefined ? names : distinct([...names.slice(0, 1), ...altNames]) };
  });
  if (requests.length === 0) {
    throw new SetupError(`${directory} has no host folders; use "kvorum security issue" to add a host`);
  }
  return issue(directory, requests, options);
}

/** Writes only an admin token and its hash, for a cluster whose certificates come from another CA. */
export function createAdminToken(directory: string): void {
  refuseExisting(
    [FILES.adminToken, FILES.adminHash].map((name) => path.join(directory, name)),
    'name a new directory',
  );
  const token = newToken();
  write([{ folder: directory, files: { [FILES.adminToken]: `${token}\n`, [FILES.adminHash]: hashLine(token) } }]);
}

/** The host's own name comes first. */
function namesIn(folder: string): string[] {
  return namesOf(readCertificates(folder, FILES.nodeCert)[0].toString());
}

function sharedAltNames(directory: string): string[] {
  const hosts = hostFolders(directory).map(namesIn);
  const altNames = new Set(hosts.flatMap((names) => names.slice(1)));
  return [...altNames].filter((name) => hosts.every((names) => names.includes(name)));
}

function newHosts(directory: string, { hosts, altNames = [] }: HostOptions): Request[] {
  const shared = checkAltNames(altNames);
  const requests = checkHosts(hosts).map((host) => ({
    folder: hostFolder(directory, host),
    names: distinct([host, ...shared]),
  }));
  refuseExisting(
    requests.map(({ folder }) => folder),
    'use "kvorum security renew" to replace its certificate',
  );
  return requests;
}

async function issue(directory: string, requests: readonly Request[], validity: Validity): Promise<IssuedHost[]> {
  const authority = loadAuthority(directory);
  if (new Date(authority.certificate.validTo) <= new Date()) {
    throw new SetupError(`the CA in ${directory} has expired; replace it with "kvorum security rotate-ca"`);
  }
  const { hosts, updates } = await certify(authority, adminHash(directory), requests, validity);
  write(updates);
  return hosts;
}

/** Makes the contents of the hosts' folders. `hash` is that of the admin token. */
async function certify(
  { identity, certificate, bundle }: Authority,
  hash: string | undefined,
  requests: readonly Request[],
  validity: Validity,
): Promise<{ hosts: IssuedHost[]; updates: FolderUpdate[] }> {
  const authorityEnd = new Date(certificate.validTo);
  const { notBefore, notAfter: wanted = inDays(NODE_DAYS) } = validity;
  const notAfter = wanted < authorityEnd ? wanted : authorityEnd;
  const updates: FolderUpdate[] = [];
  for (const { folder, names } of requests) {
    const { cert, key } = await issueCertificate(identity, { names, notAfter, ...(notBefore && { notBefore }) });
    const files = {
      [FILES.caCert]: bundle.join(''),
      ...(hash !== undefined && { [FILES.adminHash]: hash }),
      [FILES.nodeKey]: key,
      [FILES.nodeCert]: cert,
    };
    updates.push({ folder, files });
  }
  return { hosts: requests.map((request) => ({ ...request, notAfter })), updates };
}

/** All hosts get the same hash, also after the operator has moved or replaced admin.token. */
function adminHash(directory: string): string | undefined {
  const sibling = hostFolders(directory).find((folder) => existsSync(path.join(folder, FILES.adminHash)));
  if (sibling !== undefined) return read(sibling, FILES.adminHash);
  if (!existsSync(path.join(directory, FILES.adminToken))) return undefined;
  return hashLine(read(directory, FILES.adminToken).trim());
}

function refuseExisting(files: readonly string[], remedy: string): void {
  const existing = files.find((file) => existsSync(file));
  if (existing !== undefined) throw new SetupError(`${existing} already exists; ${remedy}`);
}

const newToken = (): string => `kvorum_${randomBytes(32).toString('base64url')}`;
const hashLine = (token: string): string => `${createHash('sha256').update(token).digest('hex')}\n`;
