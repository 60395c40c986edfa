/**
 * What the members of a record tell about the program that wrote it.
 */
import { FROM_ETCD } from '@kvorum/client/internal';
import type { Members } from './entry.ts';
import { BadInput } from './entry.ts';

export type Tool = 'etcd' | 'consul';

/**
 * The names of the member that holds the key. PowerShell, .NET and Consul's HTTP API capitalize the names. Kvorum's
 * HTTP API has other names for binary data.
 */
export const KEY_NAMES = ['key', 'Key', 'keyBase64'];
export const VALUE_NAMES = ['value', 'Value', 'valueBase64'];

const ETCD_NAMES = ['create_revision', 'mod_revision', 'createRevision', 'modRevision'];
const CONSUL_NAMES = ['CreateIndex', 'ModifyIndex', 'LockIndex'];
const OWN_NAMES = ['command', 'encoding', 'keyEncoding', 'keyBase64', 'valueBase64', 'ttlMs'];

/** The members that describe the source's log or the command that printed the record. No import can keep them. */
export const BOOKKEEPING = ['command', 'found', 'version', ...ETCD_NAMES, ...CONSUL_NAMES];

/** The members with which `mget` and the HTTP API list a key. */
const READ_NAMES = [...KEY_NAMES, ...VALUE_NAMES, 'encoding', 'keyEncoding', 'found', 'version'];

export const USE_EXPORT = 'use the output of "kvorum client export"';

export function toolOf(members: Readonly<Record<string, unknown>>): Tool | undefined {
  const isNumber = (name: string): boolean => name in members && /^\d+(?:\.0)?$/.test(String(members[name]));
  if (ETCD_NAMES.some(isNumber)) return 'etcd';
  return isNumber('flags') || isNumber('Flags') || CONSUL_NAMES.some(isNumber) ? 'consul' : undefined;
}

export function isOwnRecord(members: Members): boolean {
  return OWN_NAMES.some((name) => members[name]);
}

/** Whether the record is how `get`, `mget` and the HTTP API list a key that does not exist. */
export function isAbsentKey(members: Members): boolean {
  return members['found'] === 'false' || members['version'] === '0';
}

/** Whether the key ends with a lease, or with Consul's counterpart, a session. */
export function isLeased(members: Members, origin: Tool | undefined): boolean {
  return isSet(members['lease']) || (origin === 'consul' && isSet(members['Session']));
}

/** Whether a member that is an id or a set of flags has a value. */
export function isSet(member: string | null | undefined): boolean {
  return Number(member ?? 0) !== 0;
}

/** Whether a watch or the history has printed the record. */
export function isChange(members: Members): boolean {
  const { command, type, version } = members;
  if (command === 'watch' || command === 'history') return true;
  return Boolean(version) && /^(?:put|delete|expired)$/.test(type ?? '') && ('time' in members || 'group' in members);
}

/** Whether Kvorum has printed the record without its lifetime, as every output with a version does. */
export function lacksLifetime(members: Members): boolean {
  if (members['command'] === 'get' || members['command'] === 'scan' || isChange(members)) return true;
  if (!/^\d+$/.test(members['version'] ?? '')) return false;
  return 'command' in members || Object.keys(members).every((name) => READ_NAMES.includes(name));
}

/** Throws a BadInput for an error, and for a change that is no put. */
export function checkIsRecord(members: Members, line: number): void {
  if ('error' in members && !('key' in members))
    throw new BadInput(
      line,
      'the command that wrote this file failed here, so keys are missing; to import the rest, delete this line',
    );
  if (isChange(members) && !VALUE_NAMES.some((name) => name in members))
    throw new BadInput(line, `the record is a change from a watch or the history, not a current key; ${USE_EXPORT}`);
  if ('kv' in members && !('key' in members))
    throw new BadInput(line, `the record is an event of an etcd watch, not a current key; run: ${FROM_ETCD}`);
}
