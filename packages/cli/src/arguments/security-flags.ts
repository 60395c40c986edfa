/**
 * The flags for TLS and credentials. Every command that connects to a cluster takes them. None takes a token itself,
 * because other users of a machine can read the arguments of a process.
 */
import path from 'node:path';
import type { Command } from 'commander';
import { InvalidArgumentError, Option } from 'commander';
import type { ConnectOptions } from '@kvorum/client';
import { hideTokens } from '@kvorum/client';
import { expandHome } from '../process/home-path.ts';
import { hideRedisPassword } from './redis-url.ts';

export interface SecurityFlags {
  readonly caFile?: string;
  readonly tokenFile?: string;
  readonly securityDir?: string;
}

export type SecurityOptions = Pick<ConnectOptions, 'tls' | 'tokenFile'>;

export function addSecurityFlags(program: Command): Command {
  const securityDir = new Option(
    '--security-dir <DIR>',
    "act with the node certificate in a host's folder, which has every right; for recovery (default: none; example: --security-dir certs/db1)",
  );
  return program
    .option(
      '--ca-file <FILE>',
      'use TLS, and trust the CA certificates in this file (default: $KVORUM_CA_FILE; example: --ca-file certs/ca.crt)',
      parsePath,
    )
    .option(
      '--token-file <FILE>',
      'use TLS, and present the access token in this file (default: $KVORUM_TOKEN_FILE; example: --token-file certs/admin.token)',
      parsePath,
    )
    .addOption(securityDir.argParser(parsePath).conflicts('tokenFile'))
    .configureOutput({ outputError: (text, write) => write(hideRedisPassword(hideTokens(text))) });
}

/** The client library reads the URL and the variables for whatever the flags leave unset. */
export function securityOptions({ caFile, tokenFile, securityDir }: SecurityFlags): SecurityOptions {
  if (securityDir === undefined) return { tls: caFile === undefined ? undefined : { caFile }, tokenFile };
  const file = (name: string): string => path.join(securityDir, name);
  return { tls: { caFile: caFile ?? file('ca.crt'), certFile: file('node.crt'), keyFile: file('node.key') } };
}

export function parsePath(text: string): string {
  if (text === '') throw new InvalidArgumentError('The name is empty.');
  return expandHome(text);
}
