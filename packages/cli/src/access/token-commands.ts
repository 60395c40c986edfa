/**
 * The commands of `kvorum token`.
 *
 * Invariants: a secret goes to standard output or to the named file, and nowhere else; a token whose secret cannot be delivered is revoked.
 */
import { lstatSync } from 'node:fs';
import type { Role, TokenInfo } from '@kvorum/client';
import { writeNewFile } from '@kvorum/client/new-file';
import type { ClusterCommandContext } from '../cluster/change-commands.ts';
import { exitStatus } from '../exit-status.ts';
import { fileFault } from '../file-fault.ts';
import { showBytes } from '../show-bytes.ts';
import type { Paint } from '../style.ts';
import { alignColumns } from '../table.ts';
import { UsageError } from '../words.ts';
import { FIRST_ADMIN, FIRST_ADMIN_ADVICE } from './token-report.ts';

export interface CreateFlags {
  readonly role: Role;
  readonly prefix?: readonly Uint8Array[];
  readonly expires?: number;
  readonly output?: string;
}

export async function createToken(context: ClusterCommandContext, name: string, flags: CreateFlags): Promise<void> {
  const { client, output, json, signal } = context;
  const { role, prefix: prefixes, expires: expiresAtMs } = flags;
  const file = flags.output === '-' ? undefined : flags.output;
  if (file !== undefined && exists(file)) throw new UsageError(`${file} exists already; name a new file`);
  const { token, ...info } = await client.tokens.create({ name, role, prefixes, expiresAtMs }, { signal });
  const withdraw = async (fault: string): Promise<never> => {
    const fate = await client.tokens.revoke(name).then(
      () => 'the token was revoked',
      () => `run "kvorum token revoke ${name}"`,
    );
    throw new UsageError(`${fault}; ${fate}`);
  };
  const result = { command: 'token create', ...tokenToJson(info) };
  const created = `created the ${role} token ${name}`;
  if (file !== undefined) {
    await writeNewFile(file, [Buffer.from(`${token}\n`)]).catch((error: unknown) =>
      withdraw(`cannot write ${file}: ${fileFault(error as NodeJS.ErrnoException)}`),
    );
    if (json) output.printJson({ ...result, file });
    else output.printLine(`${output.paintData('green', 'OK')} ${created} in ${file}${limitsOf(info)}`);
    return;
  }
  if (json) output.printJson({ ...result, token });
  else output.printLine(token);
  await output.flushed();
  if (output.broken.aborted) await withdraw('cannot print the token');
  if (!json) output.notice(`${created}${limitsOf(info)}; store it now, because it cannot be shown again`);
}

export async function listTokens({ client, output, json, signal }: ClusterCommandContext): Promise<void> {
  const tokens = (await client.tokens.list({ signal })).toSorted((a, b) => a.name.localeCompare(b.name, 'en'));
  if (json) return output.printJson({ command: 'token list', tokens: tokens.map(tokenToJson) });
  for (const line of tokenTable(tokens, output.paintData)) output.printLine(line);
}

/** Returns the exit status. A misspelled name fails, so that nobody believes a live token to be revoked. */
export async function revokeToken(context: ClusterCommandContext, name: string): Promise<number> {
  const { client, output, json, signal } = context;
  const { existed } = await client.tokens.revoke(name, { signal });
  const hint = existed && name === FIRST_ADMIN ? FIRST_ADMIN_ADVICE : undefined;
  if (json) output.printJson({ command: 'token revoke', name, existed, hint });
  else if (existed) output.printLine(`${output.paintData('green', 'OK')} revoked the token ${name}`);
  else output.notice(`there is no token ${name}; "kvorum token list" shows the names`);
  if (!json && hint !== undefined) output.notice(hint);
  return existed ? exitStatus.done : exitStatus.mismatch;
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
  return alignColumns([
    ['NAME', 'ROLE', 'CREATED', 'EXPIRES', 'PREFIXES'].map((title) => paint('bold', title)),
    ...tokens.map(({ name, role, createdAtMs, expiresAtMs, prefixes }) => [
      name,
      role,
      showTime(createdAtMs),
      expiry(expiresAtMs),
      showPrefixes(prefixes) || '-',
    ]),
  ]);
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

/** Each prefix is written as `--prefix` takes it. */
function tokenToJson({ name, role, prefixes, createdAtMs, expiresAtMs }: TokenInfo): Record<string, unknown> {
  return { name, role, prefixes: prefixes.map(showBytes), createdAtMs, expiresAtMs: expiresAtMs ?? null };
}
