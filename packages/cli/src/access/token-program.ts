/**
 * The program `kvorum token`: its commands, flags and help.
 *
 * Invariants: a secret goes to standard output or to the named file, and nowhere else; a token whose secret cannot be
 * delivered is revoked.
 */
import { lstatSync } from 'node:fs';
import type { Command } from 'commander';
import { Option } from 'commander';
import type { Role, TokenInfo } from '@kvorum/client';
import { writeNewFile } from '@kvorum/client/new-file';
import { KvorumError, roles } from '@kvorum/common';
import type { EscapesFlag } from '../arguments/escapes-flag.ts';
import { escapesOption, keyBytesOf } from '../arguments/escapes-flag.ts';
import type { RunAction } from '../cluster/admin-program.ts';
import { runAdminProgram } from '../cluster/admin-program.ts';
import type { ClusterCommandContext } from '../cluster/run-command.ts';
import { exitStatus } from '../process/exit-status.ts';
import { outputFault } from '../process/file-fault.ts';
import type { Report } from '../output/report.ts';
import { ok, printMessage } from '../output/report.ts';
import { parsePath } from '../arguments/security-flags.ts';
import { showBytes } from '../text/show-bytes.ts';
import type { Paint } from '../text/style.ts';
import { titled } from '../text/table.ts';
import { UsageError } from '../text/words.ts';
import { parseExpiry } from './expiry.ts';
import { FIRST_ADMIN, FIRST_ADMIN_ADVICE } from './token-report.ts';
import { urlOfToken } from './token-url.ts';

const moreHelp = `
Every command needs the role admin. If the admin token is lost, use --security-dir with the folder of any host.

Roles:
  monitor  sees the status of the cluster, /status and /metrics
  reader   also reads and scans keys; without --prefix, also takes backups
  writer   also writes keys; without --prefix, also restores backups
  admin    also changes the cluster and manages tokens

Exit status: 0 success; 1 usage error, or the request is refused; 2 no server or no majority answers; 3 there is no such token;
4 the outcome is unknown; 5 access denied.

Examples:
  export KVORUM_CA_FILE=certs/ca.crt KVORUM_TOKEN_FILE=certs/admin.token
  kvorum token create shop --role writer --prefix shop/ --expires 90d --output shop.token
  kvorum token create web --role writer --prefix web/ --url
  kvorum token list
  kvorum token revoke shop
`;

export function tokenMain(argv: readonly string[]): Promise<number> {
  const description = 'Manages the access tokens of a secured Kvorum cluster.';
  return runAdminProgram({ name: 'kvorum token', description, moreHelp, addCommands }, argv);
}

function addCommands(program: Command, run: RunAction): void {
  program
    .command('create')
    .description('create a token and print it; it cannot be shown again')
    .argument('<NAME>', 'a unique name of letters, digits, dots, underscores and hyphens')
    .addOption(new Option('--role <ROLE>', 'the rights of the token').choices(roles).makeOptionMandatory())
    .option(
      '--prefix <PREFIX>',
      'limit a reader or writer to keys with this prefix; repeatable (default: all keys)',
      (text, before: string[] = []) => [...before, text],
    )
    .addOption(escapesOption())
    .option('--allow-overlap', 'allow a prefix that ends in a letter or a digit; user1 then also grants user12')
    .option(
      '--expires <WHEN>',
      'a duration such as 12h or 90d, or a date such as 2030-01-31 (default: never)',
      (text) => parseExpiry(text, Date.now()),
    )
    .option(
      '--url',
      'give the token as a URL for KVORUM_URL, with the nodes, the CA file, and a single prefix as its namespace',
    )
    .option(
      '-o, --output <FILE>',
      'write the token to a new file that only you can read, instead of printing it',
      parsePath,
    )
    .action((name: string, flags: CreateFlags) =>
      run(
        (context) => createToken(context, name, flags),
        `The token may exist, or may still be created, without a usable secret; use another name. Revoke ${name} only if "kvorum token list" shows that it was created just now.`,
      ),
    );
  program
    .command('list')
    .description('show the name, role, prefixes and expiry of each token')
    .action(() => run(listTokens));
  program
    .command('revoke')
    .description('delete a token, and close the connections that use it')
    .argument('<NAME>', 'the name of the token')
    .action((name: string) =>
      run((context) => revokeToken(context, name), '"kvorum token list" shows whether the token still exists.'),
    );
}

interface CreateFlags extends EscapesFlag {
  readonly role: Role;
  readonly prefix?: readonly string[];
  readonly allowOverlap?: boolean;
  readonly expires?: number;
  readonly url?: boolean;
  readonly output?: string;
}

export async function createToken(context: ClusterCommandContext, name: string, flags: CreateFlags): Promise<Report> {
  const { client, output, isJson, signal } = context;
  const { role, allowOverlap, expires: expiresAtMs } = flags;
  const prefixes = flags.prefix?.map((prefix) => keyBytesOf(prefix, flags));
  const file = flags.output === '-' ? undefined : flags.output;
  if (file !== undefined && exists(file)) throw new UsageError(`${file} exists already; name a new file`);
  const { token, ...info } = await client.tokens.create(
    { name, role, prefixes, allowOverlap, expiresAtMs },
    { signal },
  );
  const withdraw = async (fault: string): Promise<never> => {
    await client.tokens.revoke(name).catch((cause: unknown) => {
      throw new KvorumError('outcome-unknown', `${fault}; run "kvorum token revoke ${name}"`, { cause });
    });
    throw new UsageError(`${fault}; the token was revoked`);
  };
  const url = flags.url ? urlOfToken({ token, ...info }, client, context.caFile) : undefined;
  const secret = url ?? token;
  const result = { command: 'token create', ...tokenToJson(info) };
  const created = `created the ${role} token ${name}`;
  if (file !== undefined) {
    await writeNewFile(file, [Buffer.from(`${secret}\n`)]).catch((error: unknown) =>
      withdraw(`cannot write ${file}: ${outputFault(error as NodeJS.ErrnoException)}`),
    );
    return {
      json: { ...result, file },
      lines: [ok(output, `${created} in ${file}${limitsOf(info)}`)],
      hasWritten: true,
    };
  }
  printMessage(context, { json: { ...result, token, ...(url && { url }) }, lines: [secret] });
  await output.flushed();
  if (output.broken.aborted) await withdraw('cannot print the token');
  return { notices: isJson ? [] : [`${created}${limitsOf(info)}; store it now, because it cannot be shown again`] };
}

export async function listTokens({ client, output, signal }: ClusterCommandContext): Promise<Report> {
  const tokens = (await client.tokens.list({ signal })).toSorted((a, b) => a.name.localeCompare(b.name, 'en'));
  return {
    json: { command: 'token list', tokens: tokens.map(tokenToJson) },
    lines: tokenTable(tokens, output.paintData),
  };
}

/** A misspelled name fails, so that nobody believes a live token to be revoked. */
export async function revokeToken(context: ClusterCommandContext, name: string): Promise<Report> {
  const { client, output, signal } = context;
  const { existed } = await client.tokens.revoke(name, { signal });
  const hint = existed && name === FIRST_ADMIN ? FIRST_ADMIN_ADVICE : undefined;
  const json = { command: 'token revoke', name, existed, hint };
  if (existed)
    return {
      json,
      lines: [ok(output, `revoked the token ${name}`)],
      notices: hint === undefined ? [] : [hint],
      hasWritten: true,
    };
  return {
    json,
    notices: [`there is no token ${name}; "kvorum token list" shows the names`],
    status: exitStatus.mismatch,
  };
}

/** Any other fault shows when the file is written. */
function exists(file: string): boolean {
  try {
    lstatSync(file);
    return true;
  } catch {
    return false;
  }
}

function tokenTable(tokens: readonly TokenInfo[], paint: Paint): string[] {
  const expiry = (atMs: number | undefined): string => {
    if (atMs === undefined) return 'never';
    return atMs <= Date.now() ? paint('red', `${showTime(atMs)} (expired)`) : showTime(atMs);
  };
  const rows = tokens.map(({ name, role, createdAtMs, expiresAtMs, prefixes }) => [
    name,
    role,
    showTime(createdAtMs),
    expiry(expiresAtMs),
    showPrefixes(prefixes) || '-',
  ]);
  return titled(['NAME', 'ROLE', 'CREATED', 'EXPIRES', 'PREFIXES'], rows, paint);
}

/** Repeats the restrictions, so that a mistake such as a comma between two prefixes shows at once. */
function limitsOf({ prefixes, expiresAtMs }: TokenInfo): string {
  const keys = prefixes.length === 0 ? '' : `, for keys that start with ${showPrefixes(prefixes, ' or ')}`;
  return expiresAtMs === undefined ? keys : `${keys}, until ${showTime(expiresAtMs)}`;
}

function showPrefixes(prefixes: readonly Uint8Array[], separator = ' '): string {
  return prefixes.map((prefix) => `"${showBytes(prefix).replaceAll('"', '\\x22')}"`).join(separator);
}

function showTime(atMs: number): string {
  return `${new Date(atMs).toJSON()}`.replace(/\.\d+Z$/, 'Z');
}

/** Each prefix is written as `--prefix` takes it with `--escapes`. */
function tokenToJson({ name, role, prefixes, createdAtMs, expiresAtMs }: TokenInfo): Record<string, unknown> {
  return { name, role, prefixes: prefixes.map(showBytes), createdAtMs, expiresAtMs: expiresAtMs ?? null };
}
