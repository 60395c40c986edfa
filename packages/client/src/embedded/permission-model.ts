/**
 * Decides whether a process under the permission model of Node.js may start a server. Connecting to one that runs needs
 * only read access to its directory, and on Node.js 25 the network.
 *
 * Node.js 20 runs a child process outside the model, so the server must not get a directory that its starter may not
 * use. Later versions pass the model on to the child, and it disables fsync.
 */
import path from 'node:path';
import { KvorumError } from '@kvorum/common';
import { NO_DURABILITY } from '@kvorum/common/internal';
import type { Directory } from './directory.ts';

const RUN_SERVER = 'run "kvorum server" separately and open its kvorum:// URL';

/** The parts of `process` that decide. */
export interface Runtime {
  readonly version: string;
  readonly permission?: { has(scope: string, reference?: string): boolean };
}

export function checkPermissionModel(directory: Directory, { version, permission }: Runtime = process): void {
  if (permission === undefined) return;
  const refusal = (causeAndRemedy: string): KvorumError =>
    new KvorumError('unsupported', `cannot start the server of ${directory.path}: ${causeAndRemedy}, or ${RUN_SERVER}`);
  if (!version.startsWith('v20.')) {
    throw refusal(
      `${NO_DURABILITY.cause}, even with --allow-child-process, --allow-fs-read and --allow-fs-write; ${NO_DURABILITY.remedy}`,
    );
  }
  // A temporary directory has another name in each run.
  const files = path.join(directory.isTemporary ? path.dirname(directory.path) : directory.path, '*');
  const lock = path.join(directory.path, 'LOCK');
  const missing = [
    ...(permission.has('fs.read', lock) ? [] : [`--allow-fs-read="${files}"`]),
    ...(permission.has('fs.write', lock) ? [] : [`--allow-fs-write="${files}"`]),
    ...(permission.has('child') ? [] : ['--allow-child-process']),
  ];
  if (missing.length > 0)
    throw refusal(`the permission model of Node.js forbids it; start Node.js with ${missing.join(' ')}`);
}
