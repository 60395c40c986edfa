/**
 * The file `PORTS`, from which an embedded server takes the ports of its previous run, and in which people find
 * them. Losing the file only changes the ports, so it is not synced.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { claimPort } from '../adapters/http/port-claim.ts';
import { LOOPBACK } from './holds.ts';

export interface Ports {
  readonly port?: number;
  readonly redisPort?: number;
}

/** It holds JSON, but tools such as nodemon restart the application when a `.json` file changes. */
const NAME = 'PORTS';

/** A copy of a directory has no ports, because it may run beside the original. */
export function readPorts(directory: string): Ports {
  try {
    const text = readFileSync(path.join(directory, NAME), 'utf8');
    const { directory: writtenIn, ...ports } = JSON.parse(text) as Ports & { readonly directory?: string };
    return writtenIn === directory ? ports : {};
  } catch {
    return {};
  }
}

export function writePorts(directory: string, ports: Ports): void {
  const file = path.join(directory, NAME);
  const fresh = `${file}.new`;
  writeFileSync(fresh, `${JSON.stringify({ ...ports, directory })}\n`, { mode: 0o600 });
  renameSync(fresh, file);
}

/** Returns the port if it is free, and otherwise 0, with which the system chooses one. */
export async function portOrAny(port: number | undefined): Promise<number> {
  if (!Number.isInteger(port) || !port) return 0;
  return claimPort({ host: LOOPBACK, port }).then(
    () => port,
    () => 0,
  );
}
