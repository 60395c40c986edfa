/**
 * The subcommands of `kvorum security` that work on files. None of them contacts a cluster.
 */
import { statfsSync } from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import { Command, CommanderError, InvalidArgumentError } from 'commander';
import { readDuration } from '@kvorum/common';
import { explainRestriction, isRefusedCall } from '@kvorum/common/internal';
import { finishRotation, startRotation } from './authority.ts';
import { inDays, NODE_DAYS } from './certificates.ts';
import type { IssuedHost } from './directory.ts';
import { createAdminToken, initDirectory, issueHosts, renewHosts } from './directory.ts';
import { FILES, PartialWrite } from './files.ts';
import { SetupError } from './setup-error.ts';

const DAY_MS = 86_400_000;
const DAYS_MAX = 3650;

interface HostFlags {
  readonly hosts: readonly string[];
  readonly altNames?: readonly string[];
  readonly days: number;
}

const examples = `
Exit status: 0 success; 1 an error, and no file was changed; 4 an error after files were changed.

A secured three-node cluster on this machine; start a server for each of the three ports:
  kvorum security init certs --hosts 127.0.0.1
  kvorum server -p PORT --seeds 127.0.0.1:45678,127.0.0.1:45679,127.0.0.1:45680 --security-dir certs/127.0.0.1
  kvorum client --ca-file certs/ca.crt --token-file certs/admin.token put city Stockholm
`;

const rotationSteps = `
After each step, copy the host folders to their hosts and wait until every server has reloaded them:
  1. kvorum security rotate-ca DIR            also give the new DIR/ca.crt to every client
  2. kvorum security renew DIR
  3. kvorum security rotate-ca DIR --finish
`;

/** Returns the exit status. */
export async function main(argv: readonly string[]): Promise<number> {
  try {
    await createProgram().parseAsync(argv, { from: 'user' });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    if (error instanceof PartialWrite) {
      process.stderr.write(`error: ${error.message}\n`);
      return 4;
    }
    if (!(error instanceof SetupError || isRefusedCall(error))) throw error;
    process.stderr.write(`error: ${explainRestriction(error, constants.errno, statfsSync)}\n`);
    return 1;
  }
}

function createProgram(): Command {
  const program = new Command('kvorum security')
    .description('Creates and rotates the certificates of a cluster, and enforces its security.')
    .helpOption('-h, --help', 'prints this help')
    .helpCommand(false)
    .showHelpAfterError('(kvorum security --help explains the commands)')
    .addHelpText('after', examples)
    .exitOverride();
  const command = (name: string, description: string): Command =>
    program.command(name).description(description).argument('<dir>', 'the security directory', directoryName);
  const issuing = (name: string, description: string, hosts: string): Command =>
    command(name, description)
      [name === 'renew' ? 'option' : 'requiredOption']('--hosts <host,...>', hosts, list)
      .option(
        '--alt-names <name,...>',
        'further names in each certificate, such as a load balancer, localhost or *.db.example',
        list,
      )
      .option(
        '--days <n>',
        'validity of the certificates, such as 90 or 90d, limited by that of the CA',
        days,
        NODE_DAYS,
      );
  const newHosts = 'names or IP addresses of the hosts, as clients and peers reach them';

  issuing('init', 'creates a CA, an admin token and a folder for each host', newHosts).action(init);
  issuing(
    'issue',
    'adds a folder for each further host, with the alternative names that the others share',
    newHosts,
  ).action(issue);
  issuing('renew', 'replaces the keys and certificates of hosts', 'hosts to renew (default: all)').action(renew);
  command('rotate-ca', 'replaces the CA without downtime')
    .option('--finish', 'stop trusting the old CA')
    .addHelpText('after', rotationSteps)
    .action(rotate);
  command('admin-token', 'creates only an admin token and its hash, for use with your own CA').action(adminToken);
  // Listed for the help only: it talks to a cluster, so the kvorum program hands it to the client.
  program.command('enforce').description('makes a running cluster refuse plaintext and anonymous clients, permanently');
  return program;
}

async function init(directory: string, flags: HostFlags): Promise<void> {
  const hosts = await initDirectory(directory, { ...flags, notAfter: inDays(flags.days) });
  const file = (name: string): string => path.join(directory, name);
  print(
    `${file(FILES.caCert)}: the CA certificate, for clients (--ca-file)`,
    `${file(FILES.caKey)}: the CA key; keep it secret, and off the servers`,
    `${file(FILES.adminToken)}: the first admin token (--token-file); keep it secret`,
    ...hosts.map(describe),
    '',
    'Copy each host its own folder, and start its server with --security-dir FOLDER.',
  );
}

async function issue(directory: string, flags: HostFlags): Promise<void> {
  const hosts = await issueHosts(directory, { ...flags, notAfter: inDays(flags.days) });
  print(...hosts.map(describe), '', 'Copy each host its own folder, and start its server with --security-dir FOLDER.');
}

async function renew(directory: string, flags: Partial<HostFlags> & Pick<HostFlags, 'days'>): Promise<void> {
  const hosts = await renewHosts(directory, { ...flags, notAfter: inDays(flags.days) });
  print(...hosts.map(describe), '', 'Copy each host its own folder. Its servers load the new files within seconds.');
}

async function rotate(directory: string, { finish }: { readonly finish?: boolean }): Promise<void> {
  const bundle = path.join(directory, FILES.caCert);
  const install = `Copy each host its own folder, wait until every server has reloaded it, and give ${bundle} to every client.`;
  if (finish === true) {
    finishRotation(directory);
    print('Removed the old CA from every ca.crt.', install);
  } else {
    await startRotation(directory);
    print('Created a CA and added it to every ca.crt.', install, 'Only then run "kvorum security renew".');
  }
}

function adminToken(directory: string): void {
  createAdminToken(directory);
  print(
    `${path.join(directory, FILES.adminToken)}: the first admin token (--token-file); keep it secret`,
    `${path.join(directory, FILES.adminHash)}: its hash, for every server (--admin-hash-file)`,
  );
}

function describe({ folder, names, notAfter }: IssuedHost): string {
  return `${folder}: valid for ${names.join(', ')} until ${notAfter.toISOString().slice(0, 10)}`;
}

function print(...lines: readonly string[]): void {
  process.stdout.write(`${lines.join('\n')}\n`);
}

function directoryName(text: string): string {
  if (text === '') throw new InvalidArgumentError('It must not be empty.');
  return text;
}

/** The flag may also be repeated. */
function list(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...text.split(',').map((name) => name.trim())];
}

function days(text: string): number {
  const count = (readDuration(text, 'd') ?? 0) / DAY_MS;
  if (Number.isInteger(count) && count >= 1 && count <= DAYS_MAX) return count;
  throw new InvalidArgumentError(
    `It must be a whole number from 1 to ${DAYS_MAX}, or a duration of whole days such as 90d.`,
  );
}
