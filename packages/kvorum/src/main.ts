/**
 * The program `kvorum`: hands everything after the name of a program on to that program.
 */
import { readFileSync } from 'node:fs';
import {
  clusterCommandOf,
  hideRedisPassword,
  endByInterrupt,
  endByInterruptIfReported,
  explainAlteredArguments,
  guardStandardOutput,
} from '@kvorum/cli/internal';
import type { ImportModule } from './simulate.ts';
import { simulate } from './simulate.ts';

async function server(argv: readonly string[]): Promise<void> {
  // It reads its flags from where Node.js has them.
  process.argv = [process.argv0, 'kvorum server', ...argv];
  const { main } = await import('@kvorum/server/dist/main.js');
  await main();
}

type Run = (argv: readonly string[], importModule: ImportModule) => Promise<void>;

const programs: Readonly<Record<string, Run>> = {
  server,
  client: async (argv) => {
    const { main } = await import('@kvorum/cli/main');
    process.exitCode = await main(argv);
  },
  cluster: async (argv) => {
    const { clusterMain } = await import('@kvorum/cli/main');
    process.exitCode = await clusterMain(argv);
  },
  token: async (argv) => {
    const { tokenMain } = await import('@kvorum/cli/main');
    process.exitCode = await tokenMain(argv);
  },
  security: async (argv) => {
    if (argv[0] === 'enforce') {
      const { enforceMain } = await import('@kvorum/cli/main');
      process.exitCode = await enforceMain(argv.slice(1));
      return;
    }
    const { main } = await import('@kvorum/security/main');
    process.exitCode = await main(argv);
  },
  migrate: async (argv) => {
    const { main } = await import('@kvorum/migrate/main');
    process.once('SIGINT', endByInterrupt);
    process.exitCode = await main(argv);
  },
  local: async (argv) => {
    const { main } = await import('@kvorum/local/main');
    process.exitCode = await main(argv);
  },
  lab: async (argv, importModule) => {
    const { lab } = await import('./lab.ts');
    await lab(argv, server, importModule);
  },
  levels: (argv, importModule) => simulate('levels', argv, importModule),
  playground: (argv, importModule) => simulate('playground', argv, importModule),
  simulate: (argv, importModule) => simulate('simulate', argv, importModule),
};

const help = `Usage: kvorum COMMAND [ARGS...]

A partitioned, replicated, linearizable key-value store.

Commands:
  kvorum local      starts three servers on this machine and opens a prompt
  kvorum server     runs a node; "server inspect", "server repair" and "server salvage" work on its data directory
  kvorum client     reads and writes keys, or opens a prompt
  kvorum cluster    shows, grows, shrinks and recovers a cluster, and finalizes an upgrade
  kvorum security   creates and rotates certificates, and enforces security on a running cluster
  kvorum token      creates, lists and revokes access tokens
  kvorum migrate    turns the data directories of release 0.0 into a backup
  kvorum playground serves a page on which you break a simulated cluster with the mouse, with 9 lessons
  kvorum lab        compares replication protocols, or runs a node of a cluster file with added latency
  kvorum levels     checks a consistency level in simulation, on a built-in example or your own file
  kvorum simulate   runs seeded fault scenarios on a simulated cluster and checks every history
  kvorum help       shows this help; "kvorum help server" explains the server's flags

Flags:
  --version         show the version of this program
  --help            show this help

A three-node cluster on this machine, one terminal per node:
  kvorum server -p 45678
  kvorum server -p 45679 -s 127.0.0.1:45678
  kvorum server -p 45680 -s 127.0.0.1:45678
  kvorum client put city Stockholm

In a checkout, or in a project that has it installed: npx kvorum COMMAND.
`;

/** Code that V8 made before, as of this program, cannot import: `importModule` does it. */
export async function main([command, ...rest]: readonly string[], importModule: ImportModule): Promise<void> {
  // The client checks its own arguments, since it has a program of its own too.
  const altered = command === 'client' ? undefined : explainAlteredArguments(rest);
  if (altered !== undefined) return fail(altered);
  if (!startsServer(command, rest)) guardStandardOutput(writesFiles(command, rest));
  // The status of the client may be that of a program under a lock.
  if (command !== 'client') endByInterruptIfReported();
  if (command === 'help' || command === '--help' || command === '-h') await showHelp(rest, importModule);
  else if (isVersion(command) || (isVersion(rest[0]) && rest.length === 1)) process.stdout.write(`${version()}\n`);
  else if (command !== undefined && Object.hasOwn(programs, command)) await programs[command]?.(rest, importModule);
  else await refuse(command, rest);
}

/** Of `kvorum`, and of each of its commands, which are one program. */
const isVersion = (word: string | undefined): boolean => word === '--version' || word === '-V';

function asksForHelp(words: readonly string[]): boolean {
  return words.some((word) => word === '--help' || word === '-h' || isVersion(word));
}

/** Whether the program changes files, and prints only afterwards. */
function writesFiles(command: string | undefined, rest: readonly string[]): boolean {
  if (asksForHelp(rest)) return false;
  if (command === 'server') return rest[0] === 'repair' || rest[0] === 'salvage';
  return command === 'security' || command === 'migrate';
}

/** A server prints no results, and losing its log does not change its exit status. */
function startsServer(command: string | undefined, rest: readonly string[]): boolean {
  if (asksForHelp(rest)) return false;
  if (command === 'lab') return rest[0] === 'node';
  return command === 'server' && !['inspect', 'repair', 'salvage'].includes(rest[0] ?? '');
}

async function showHelp([about, ...command]: readonly string[], importModule: ImportModule): Promise<void> {
  if (about === undefined) process.stdout.write(help);
  else if (Object.hasOwn(programs, about)) await programs[about]?.([...command, '--help'], importModule);
  else await refuse(about, command);
}

async function refuse(command: string | undefined, rest: readonly string[]): Promise<void> {
  if (command !== undefined) return fail(await explainUnknown(command, rest));
  process.exitCode = 1;
  process.stderr.write(help);
}

function fail(message: string): void {
  process.exitCode = 1;
  process.stderr.write(`kvorum: ${message}\n`);
}

async function explainUnknown(command: string, rest: readonly string[]): Promise<string> {
  const { didYouMean, findCommand } = await import('@kvorum/cli');
  if (findCommand(command) !== undefined) {
    return `"${command}" is a command of the client: kvorum client ${command} ...`;
  }
  const clusterCommand = clusterCommandOf([command, ...rest]);
  if (clusterCommand !== undefined) return `unknown command "${command}"; did you mean "${clusterCommand}"?`;
  const meant = didYouMean(command, [...Object.keys(programs), 'help']);
  const hint = meant === undefined ? '"kvorum help" lists the commands' : `did you mean "kvorum ${meant}"?`;
  const { hideTokens } = await import('@kvorum/client');
  return `unknown command "${hideRedisPassword(hideTokens(command))}"; ${hint}`;
}

function version(): string {
  const manifest = readFileSync(new URL('../package.json', import.meta.url), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}
