/**
 * The flags of `kvorum client`, and its help.
 */
import { Command, InvalidArgumentError } from 'commander';
import type { ReadLevel } from '@kvorum/client';
import { DEFAULT_SERVER, DEFAULT_TIMEOUT_MS, KvorumError, levelNames, parseLevel } from '@kvorum/client';
import { escapeNotes } from './commands/writes.ts';
import { collectServers, parseClientName, parseTimeout } from './arguments/flag-values.ts';
import type { Connection, ConnectionFlags } from './arguments/connection-flags.ts';
import { connectionOf } from './arguments/connection-flags.ts';
import { addSecurityFlags } from './arguments/security-flags.ts';
import { version } from './version.ts';

export interface Invocation extends Connection {
  readonly localPort: number | undefined;
  readonly name: string | undefined;
  readonly json: boolean;
  /** The token of an earlier session that this one continues. */
  readonly after: string | undefined;
  /** The consistency level of reads that do not specify one. */
  readonly level: ReadLevel | undefined;
  /** The most lines of a script that run concurrently. */
  readonly parallel: number;
  readonly continueOnError: boolean;
  /** The commands of -e. */
  readonly execute: string | undefined;
  /** The words of a command that was given as arguments; empty if there is none. */
  readonly words: readonly string[];
}

interface Flags extends ConnectionFlags {
  readonly localPort?: number;
  readonly name?: string;
  readonly json?: boolean;
  readonly after?: string;
  readonly level?: ReadLevel;
  readonly parallel: number;
  readonly continueOnError?: boolean;
  readonly execute?: string[];
}

const PARALLEL_MAX = 1000;

const moreHelp = `
Commands: "kvorum client help" lists them, "kvorum client help TOPIC|COMMAND" has details. Without a COMMAND: a prompt on a
terminal, else a script from standard input, a line at a time. A script is UTF-8, or UTF-16 with a byte order mark, and
has any line ending. A comment begins with # and needs a line of its own.

Values: @FILE is the content of a file ("~" is the home directory), "-" is standard input. After "--" every word
of the command is taken verbatim: put -- "$key" "$value". An argument that is not UTF-8 is refused. At the prompt, in
scripts and with -e, ";" separates commands, quotes keep spaces (put city "New York"), JSON is stored verbatim
(put city {"name": "New York"}), and a quote or JSON that is open at the end of a line continues on the next one.

${escapeNotes.join('\n')}

Durations: numbers with the units ms, s, m, h and d, such as 250ms, 10s, 1.5h, 1h30m or 30d.

Output: data goes to standard output, everything else to standard error. Non-printable bytes are shown as \\xHH, except that
"get" writes them unchanged to a file or pipe. With --json there is one JSON object per result on standard output, for example
  {"command":"get","key":"city","found":true,"value":"Stockholm","version":3}
  {"command":"cas","key":"city","applied":false,"value":"Oslo","version":4}
  {"error":{"code":"unavailable","message":"...","outcome":"not-applied"}}
A value that is not UTF-8 is base64 and marked "encoding":"base64" (a key: "keyEncoding"). Error codes are those
of the TypeScript client, and "usage". Some come with a "reason", such as "quota" or "disk" for "too-large".
The outcome "unknown" means that a write may still take effect, whatever a read shows.
Such an error prints a command that repeats the write safely for five minutes; in JSON it is the field "repeat".

Exit status: 0 success; 1 usage error; 2 no server or no majority answers; 3 not found, a comparison, check or guard
failed, a lease has ended, add could not add, revert found no such version or lost a race, or verify found keys that
differ; 4 a write is partly done or its outcome is unknown; 5 access denied. After 1, 2 or 5 the command wrote nothing.
A script, also that of -e, stops at the first command that fails or does only part of its work, and exits with that
command's status. An absent key or a failed comparison does not stop it, but makes the status 3. If one command on a line
cannot be parsed, no command on that line runs. Lost output stops a script: the status is 1, or 4 for the result of a write,
if the output cannot be written (a full disk), and 141 if the pipe was closed (| head). "lock" and "elect" exit with the
status of their command, 75 if the lock was not acquired in time, and 76 if it was lost.

URLs: kvorum://HOST[:PORT][,HOST...][/NAMESPACE] is plaintext, and kvorums://TOKEN@HOST... is TLS. The query may have
ca=FILE and timeout=DURATION. A flag overrides the same setting of the URL. With a namespace, keys and lock names are
relative to it, and commands that act on the whole cluster, such as backup and restore, are refused.

Directories: a path that begins with "." or "/" names a directory that open() has made, whether or not a program has it
open. No command creates a store.

Environment: KVORUM_URL is the URL or directory to use without -s; unlike an argument, it keeps a token out of process lists.
KVORUM_CA_FILE and KVORUM_TOKEN_FILE name the CA and the token if no flag or URL does. KVORUM_HISTFILE names the file of
the prompt's history (default ~/.kvorum_history, empty for none); NO_COLOR turns colours off.

Examples (in a checkout: npx kvorum client ...):
  kvorum client put city Stockholm
  kvorum client -s 10.0.0.1:45678,10.0.0.2:45678 get city
  kvorum client -s ./data backup data.kvorum
  KVORUM_URL=kvorum://db1,db2/shop kvorum client get city
  kvorum client --ca-file certs/ca.crt --token-file app.token get city
  kvorum client -e "put a 1; cas a 1 2; get a"
  kvorum client -e 'get "r\\xe5d"'
  kvorum client --json get city < /dev/null
  kvorum client put session:7 anna --ttl 30m
  kvorum client watch config/ --prefix --state
  kvorum client history config/ --prefix --since 1h
  kvorum client lock nightly -- ./report.sh
  kvorum client put logo @logo.png && kvorum client get logo --raw > copy.png
  printf 'put a 1\\nget a\\n' | kvorum client
`;

/** Throws a CommanderError that carries the exit status, after its message has been written. */
export function parseInvocation(argv: readonly string[]): Invocation {
  const program = new Command('kvorum client')
    .usage('[FLAGS] [COMMAND ARGS...]')
    .description('Reads and writes the keys of a Kvorum cluster.')
    .argument('[COMMAND...]', 'one command to run, with its arguments; flags go before it')
    .option(
      '-s, --server <HOST:PORT>',
      help(
        'address of any node of the cluster, a URL, or a directory such as ./data; repeat the flag or use commas to give several addresses; ' +
          'the port defaults to 45678; wss://HOST:PORT requires TLS',
        `$KVORUM_URL or ${DEFAULT_SERVER}`,
        '-s 10.0.0.1:45678',
      ),
      collectServers,
    )
    .option('-p, --local-port <PORT>', help('local source port of outgoing connections', 'any', '-p 50000'), parsePort)
    .option(
      '--name <NAME>',
      help('name of this client in "kvorum cluster clients"', '$KVORUM_CLIENT_NAME or kvorum-client', '--name nightly'),
      parseClientName,
    )
    .option(
      '--json',
      help('print results and errors as JSON objects, one per line', 'off', 'kvorum client --json get city'),
    )
    .option(
      '--after <TOKEN>',
      help('continue an earlier session, from the output of its "token" command', 'a new session', '--after AQJjMQMH'),
    )
    .option(
      '--level <LEVEL>',
      help('consistency level of reads: see "kvorum client help level"', 'linearizable', '--level session'),
      parseReadLevel,
    )
    .option(
      '--timeout <DURATION>',
      help(
        'how long connecting and each command may take; a number without a unit is milliseconds',
        String(DEFAULT_TIMEOUT_MS),
        '--timeout 10s',
      ),
      parseTimeout,
    )
    .option(
      '--parallel <LINES>',
      help(
        'number of script lines to run concurrently. Results are printed in line order, and lines on the same key run in order; other clients ' +
          'may see a later line take effect before an earlier one. After a failure, the lines that have started still finish',
        '1',
        'kvorum client --parallel 100 < puts.txt',
      ),
      parseParallel,
      1,
    )
    .option(
      '--continue-on-error',
      help(
        'run the rest of a script after a command has failed, and exit with the first non-zero status',
        'off',
        'kvorum client --continue-on-error < puts.txt',
      ),
    )
    .option(
      '-e, --execute <COMMANDS>',
      help('run these commands, separated by ";"', 'none', '-e "put a 1; get a"'),
      collect,
    );
  addSecurityFlags(program)
    .version(version, '--version', 'show the version of this program')
    .helpOption('-h, --help', 'show this help')
    .addHelpText('after', moreHelp)
    .showHelpAfterError('"kvorum client --help" explains every flag')
    .configureHelp({ helpWidth: 120, optionDescription: (option) => option.description })
    .passThroughOptions()
    .exitOverride();
  program.parse(argv, { from: 'user' });
  const flags = program.opts<Flags>();
  const execute = flags.execute?.join('\n');
  if (execute !== undefined && program.args.length > 0) {
    program.error('give either -e or a command, not both');
  }
  return {
    ...checkConnection(program, flags),
    localPort: flags.localPort,
    name: flags.name,
    json: flags.json ?? false,
    after: flags.after,
    level: flags.level,
    parallel: flags.parallel,
    continueOnError: flags.continueOnError ?? false,
    execute,
    words: program.args,
  };
}

function checkConnection(program: Command, flags: Flags): Connection {
  try {
    return connectionOf(flags);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return program.error(`error: ${error.detail}`);
  }
}

function help(description: string, defaultValue: string, example: string): string {
  return `${description} (default: ${defaultValue}; example: ${example})`;
}

function collect(text: string, before: string[] = []): string[] {
  return [...before, text];
}

function parseReadLevel(text: string): ReadLevel {
  if (parseLevel(text) !== undefined) return text as ReadLevel;
  throw new InvalidArgumentError(`A level is ${levelNames.join(', ')}.`);
}

function parsePort(text: string): number {
  const port = /^\d+$/.test(text) ? Number(text) : 0;
  if (port >= 1 && port <= 65535) return port;
  throw new InvalidArgumentError('A port is a number from 1 to 65535.');
}

function parseParallel(text: string): number {
  const lines = /^\d+$/.test(text) ? Number(text) : 0;
  if (lines >= 1 && lines <= PARALLEL_MAX) return lines;
  throw new InvalidArgumentError(`A whole number of lines from 1 to ${PARALLEL_MAX}.`);
}
