/**
 * Creates a security directory, and issues and renews the folders of its hosts. files.ts describes the layout.
 *
 * Invariants: a command validates all its input before it writes. Only renewal replaces a file.
 */
import { createHash, randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { loadAuthority, readCertificates } from './authority.ts';
import type { Validity } from './certificates.ts';
import { createAuthority, inDays, issueCertificate, namesOf, NODE_DAYS } from './certificates.ts';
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
  const { cert, key } = await createAuthority();
  write(directory, { [FILES.caKey]: key, [FILES.caCert]: cert, [FILES.adminToken]: `${newToken()}\n` });
  return issue(directory, requests, options);
}

/** Adds hosts. They get the alternative names that the existing hosts share, and those in `altNames`. */
export async function issueHosts(directory: string, options: HostOptions): Promise<IssuedHost[]> {
  loadAuthority(directory);
  const altNames = [...sharedAltNames(directory), ...(options.altNames ?? [])];
  return issue(directory, newHosts(directory, { ...options, altNames }), options);
}

/** Replaces the key and certificate of the given hosts, or of all. They keep their names, unless `altNames` is given. */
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
  write(directory, { [FILES.adminToken]: `${token}\n`, [FILES.adminHash]: hashLine(token) });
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
  const { identity, certificate, bundle } = loadAuthority(directory);
  const authorityEnd = new Date(certificate.validTo);
  if (authorityEnd <= new Date()) {
    throw new SetupError(`the CA in ${directory} has expired; replace it with "kvorum security rotate-ca"`);
  }
  const { notBefore, notAfter: wanted = inDays(NODE_DAYS) } = validity;
  const notAfter = wanted < authorityEnd ? wanted : authorityEnd;
  const hash = adminHash(directory);
  for (const { folder, names } of requests) {
    const { cert, key } = await issueCertificate(identity, { names, notAfter, ...(notBefore && { notBefore }) });
    write(folder, {
      [FILES.caCert]: bundle.join(''),
      ...(hash !== undefined && { [FILES.adminHash]: hash }),
      [FILES.nodeKey]: key,
      [FILES.nodeCert]: cert,
    });
  }
  return requests.map((request) => ({ ...request, notAfter }));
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
