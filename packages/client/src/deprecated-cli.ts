/// <reference types="node" preserve="true" />
/**
 * The entry point `@kvorum/client/cli`. It forwards to `@kvorum/cli`, an optional peer dependency that is loaded on
 * first use. That package is compiled against this one, so the types are declared here instead of being imported.
 */
import type { Readable, Writable } from 'node:stream';
import type { Client } from './client/client.ts';

/** @deprecated Import `SessionOptions` from `@kvorum/cli`, which documents the options. */
export interface SessionOptions {
  readonly client: Client;
  readonly input?: Readable;
  readonly output?: Writable;
  readonly error?: Writable;
  readonly json?: boolean;
  readonly interactive?: boolean;
  readonly timeoutMs?: number;
  readonly welcome?: string;
  readonly signal?: AbortSignal;
  readonly env?: Readonly<Record<string, string | undefined>>;
}

/** @deprecated Import `Commands` from `@kvorum/cli`. */
export type Commands =
  | { readonly type: 'command'; readonly words: readonly string[] }
  | { readonly type: 'text'; readonly text: string };

/** @deprecated Import `runSession` from `@kvorum/cli`. */
export async function runSession(options: SessionOptions): Promise<number> {
  return (await loadCli()).runSession(options);
}

/** @deprecated Import `runCommands` from `@kvorum/cli`. */
export async function runCommands(options: SessionOptions, commands: Commands): Promise<number> {
  return (await loadCli()).runCommands(options, commands);
}

interface Cli {
  readonly runSession: typeof runSession;
  readonly runCommands: typeof runCommands;
}

const CLI_PACKAGE = '@kvorum/cli';

async function loadCli(): Promise<Cli> {
  try {
    return (await import(CLI_PACKAGE)) as Cli;
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code !== 'ERR_MODULE_NOT_FOUND' || !message.includes(`'${CLI_PACKAGE}'`)) throw cause;
    throw new Error(
      `@kvorum/client/cli needs the package ${CLI_PACKAGE}, which is not installed; install it in the same version as @kvorum/client`,
      { cause },
    );
  }
}
