/**
 * Sends a write with an idempotency key, and says how to repeat it after an unknown outcome. Stateless.
 *
 * Invariants: a repeat has the key of the first attempt, and so its expiry; a repeat that gets no answer leaves the
 * outcome unknown.
 */
import type { CallOptions, IdempotencyOptions } from '@kvorum/client';
import { createIdempotencyKey, DEFAULT_TIMEOUT_MS, hideTokens, idempotencyKeyFrom, KvorumError } from '@kvorum/client';
import { accessTokenOf, hasLog, idempotencyKeyExpiryMs, isDatedKey } from '@kvorum/client/internal';
import type { Layout } from '@kvorum/common';
import { encodeUtf8, showDuration } from '@kvorum/common';
import type { CommandContext } from '../command.ts';
import { connect, layoutOf } from '../command.ts';
import { idempotencyFlag } from '../arguments/write-flags.ts';
import { exitStatus, statusOfError } from '../process/exit-status.ts';
import { UnknownWrite } from '../explain-error.ts';
import { copyableCommand } from './copyable-command.ts';
import { UsageError } from '../text/words.ts';
import type { WriteRequest } from './write-request.ts';
import { checksumOf, readsInput, wordsOf } from './write-request.ts';

/**
 * Matches a printed idempotency key. It ends with a checksum, because the cluster cannot compare a repeat with an
 * attempt that it has not received.
 */
const WITH_CHECKSUM = /^(\d+-.*)\+([\da-f]{8})$/;
/** Marks an id of the caller's own, which may then look like a printed key. */
const OWN_ID = 'kvorum-id:';

const MAY_APPLY_TWICE = 'Running the original command again may apply it twice, even if a read shows no change.';
const NO_KEYS = 'this cluster has no idempotency keys, which need a protocol with a log';

export async function writeOnce<Result>(
  request: WriteRequest,
  context: CommandContext,
  send: (options: CallOptions & IdempotencyOptions) => Promise<Result>,
): Promise<Result> {
  const given = request.given.flags.get(idempotencyFlag.name)?.text;
  if (given !== undefined) return repeat(request, context, given, send);
  const layout = await layoutOf(context);
  const scope = scopeOf(layout, context);
  const idempotencyKey = hasLog(layout) ? createIdempotencyKey() : undefined;
  try {
    return await send({ ...(await connect(context)), idempotencyKey, isFirstAttempt: true });
  } catch (error) {
    if (!(error instanceof KvorumError) || error.outcome !== 'unknown') throw error;
    if (idempotencyKey === undefined)
      throw new UnknownWrite(error, { hint: `It cannot be repeated safely: ${NO_KEYS}. ${MAY_APPLY_TWICE}` });
    const key = `${idempotencyKey}+${checksumOf(request, context.values, scope)}`;
    throw withRepeat(error, request, context, key);
  }
}

async function repeat<Result>(
  request: WriteRequest,
  context: CommandContext,
  key: string,
  send: (options: CallOptions & IdempotencyOptions) => Promise<Result>,
): Promise<Result> {
  const { idempotencyKey, checksum } = parseKey(key);
  try {
    if (idempotencyKeyExpiryMs(idempotencyKey) <= Date.now())
      throw new KvorumError('idempotency-expired', 'the idempotency key has expired, so this repeat was refused');
    const layout = await layoutOf(context);
    if (!hasLog(layout)) throw new UsageError(`${NO_KEYS}; nothing was sent`);
    if (checksum !== undefined && checksum !== checksumOf(request, context.values, scopeOf(layout, context))) {
      const remedy = 'a repeat needs the same arguments, files, standard input, cluster and token as the first attempt';
      throw new KvorumError(
        'idempotency-conflict',
        `the idempotency key belongs to a different write, so nothing was sent; ${remedy}`,
      );
    }
    return await send({ ...(await connect(context)), idempotencyKey });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const unanswered: number[] = [exitStatus.unknown, exitStatus.unreachable, exitStatus.interrupted];
    throw unanswered.includes(statusOfError(error)) ? withRepeat(error, request, context, key) : error;
  }
}

/** Converts the flag's value to a key of the library, and the checksum that a printed key ends with. */
function parseKey(text: string): { idempotencyKey: string; checksum?: string | undefined } {
  if (text.startsWith(OWN_ID)) return { idempotencyKey: idempotencyKeyFrom(text.slice(OWN_ID.length)) };
  const [, idempotencyKey = text, checksum] = WITH_CHECKSUM.exec(text) ?? [];
  return isDatedKey(idempotencyKey) ? { idempotencyKey, checksum } : { idempotencyKey: idempotencyKeyFrom(text) };
}

/**
 * Returns the scope of an idempotency key: the cluster, the access token and the namespace. A repeat in another scope
 * would be a new write.
 */
function scopeOf({ clusterId }: Layout, { client }: CommandContext): string {
  const scope = `${clusterId} ${accessTokenOf(client) ?? ''}`;
  return client.prefix === '' ? scope : `${scope} ${client.prefix}`;
}

function withRepeat(error: KvorumError, request: WriteRequest, context: CommandContext, key: string): UnknownWrite {
  const { idempotencyKey } = parseKey(key);
  const expiresAtMs = idempotencyKeyExpiryMs(idempotencyKey);
  const leftMs = expiresAtMs - Date.now();
  if (leftMs <= 0) return new UnknownWrite(error, { hint: `It can no longer be repeated safely. ${MAY_APPLY_TWICE}` });
  const command = commandOf(request, context, key);
  const shown = hideTokens(command);
  const needs = [
    ...(readsInput(request, context.values) ? [' Give it the same standard input.'] : []),
    ...(shown === command ? [] : [' Put the hidden token back first.']),
  ];
  const period = showDuration(Math.ceil(leftMs / 1000) * 1000);
  const promise = `this command repeats the write without applying it twice.${needs.join('')}`;
  // Only the caller knows when an own key was first used.
  if (!isDatedKey(idempotencyKey))
    return new UnknownWrite(error, { hint: `For ${period} after the first attempt, ${promise}`, repeat: shown });
  return new UnknownWrite(error, {
    hint: `For the next ${period}, ${promise}`,
    repeat: shown,
    repeatUntil: new Date(expiresAtMs).toISOString(),
  });
}

function commandOf(request: WriteRequest, context: CommandContext, key: string): string {
  const { values, isJson, timeoutMs } = context;
  const flags = [
    ...(isJson ? ['--json'] : []),
    ...(timeoutMs > DEFAULT_TIMEOUT_MS ? ['--timeout', String(timeoutMs)] : []),
    idempotencyFlag.name,
    encodeUtf8(key),
  ];
  return copyableCommand([...wordsOf(request, values), ...flags], context);
}
