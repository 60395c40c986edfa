/** Finds a directory's running server, and connects to it. embedded-protocol.ts in `common` describes the exchange. */
import { createHmac, randomUUID } from 'node:crypto';
import { closeSync, openSync, readFileSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createConnection } from 'node:net';
import path from 'node:path';
import type { Access, Challenge, Proof, Request } from '@kvorum/common/internal';
import {
  ACCESS_FILE,
  directoryIdOf,
  isRunFolderName,
  LOOPBACK,
  provenText,
  readLine,
  sendLine,
  SERVER_SOCKET,
  socketPath,
} from '@kvorum/common/internal';

/** A server may be paused, and a crashed server's fallback may belong to a program that says nothing. */
const PROOF_TIMEOUT_MS = 3000;

/** Valid for one run of the server. */
export interface Endpoint extends Access {
  readonly runFolder: string;
  readonly directoryId: string;
}

export interface Exchange<Answer> {
  readonly socket: Socket;
  readonly answer: Partial<Answer>;
}

export interface AskOptions {
  /** How long the server may take to prove itself; 0 for no limit. */
  readonly timeoutMs?: number | undefined;
  /** Whether the connection lets the process exit. */
  readonly allowsExit?: boolean;
}

/** Returns undefined unless the lock file is that of an embedded server whose secret this user can read. */
export function findEndpoint(directory: string): Endpoint | undefined {
  try {
    const { runFolder: name } = readJson(path.join(directory, 'LOCK')) as { runFolder?: unknown };
    if (!isRunFolderName(name)) return undefined;
    const runFolder = path.join(directory, name);
    const access = readJson(path.join(runFolder, ACCESS_FILE)) as Access;
    if (typeof access.secret !== 'string') return undefined;
    return { ...access, runFolder, directoryId: directoryIdOf(statSync(directory, { bigint: true })) };
  } catch {
    return undefined;
  }
}

function readJson(file: string): unknown {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** Resolves with undefined unless the directory's own server answers. Nobody else sees the request. */
export async function ask<Answer>(
  endpoint: Endpoint,
  request: Request,
  { timeoutMs = PROOF_TIMEOUT_MS, allowsExit = false }: AskOptions = {},
): Promise<Exchange<Answer> | undefined> {
  const socket = dial(endpoint, request.type === 'redis');
  if (socket === undefined) return undefined;
  const close = (): void => void socket.destroy();
  socket.on('error', close).on('end', close).on('timeout', close).setTimeout(timeoutMs);
  if (allowsExit) socket.unref();

  const challenge = randomUUID();
  const greeting = await exchange<Challenge & Proof>(socket, { challenge } satisfies Challenge);
  const challenges = { opener: challenge, server: String(greeting?.challenge) };
  const proofOf = (prover: 'opener' | 'server'): string =>
    createHmac('sha256', endpoint.secret)
      .update(provenText(prover, endpoint.directoryId, challenges))
      .digest('hex');
  // Each challenge is used once, so the time of this comparison reveals nothing.
  if (greeting?.proof !== proofOf('server')) return void close();
  socket.off('timeout', close).setTimeout(0);

  const answer = await exchange<Answer>(socket, { ...request, proof: proofOf('opener') });
  socket.off('end', close);
  return answer && { socket, answer };
}

function exchange<Answer>(socket: Socket, message: object): Promise<Partial<Answer> | undefined> {
  sendLine(socket, message);
  return new Promise((resolve) => readLine<Answer>(socket, resolve));
}

/** Returns undefined if the run folder is gone, or the access file names no valid address. */
function dial({ runFolder, fallback }: Endpoint, allowHalfOpen: boolean): Socket | undefined {
  try {
    if (fallback !== undefined) return createConnection({ ...fallback, host: LOOPBACK, noDelay: true, allowHalfOpen });
    const descriptor = openSync(runFolder, 'r');
    try {
      // Node.js connects to a Unix socket before this call returns.
      return createConnection({ path: socketPath(runFolder, descriptor, SERVER_SOCKET), allowHalfOpen });
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return undefined;
  }
}
