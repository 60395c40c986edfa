/**
 * Reverts the keys under a prefix to a moment. The plan is in the request, so any node can apply a preview or continue
 * a revert.
 */
import type { RevertedKey, RevertPrefixResult, RevertProgress } from '@kvorum/client';
import { badRequest, errorReply, isExpected } from '../errors.ts';
import { bytesField, bytesFields } from '../json-bytes.ts';
import * as parameters from '../parameters.ts';
import { commonHeaders, json } from '../reply.ts';
import { route } from '../route.ts';
import { array, boolean, described, integer, object, oneOf, string } from '../schema.ts';
import { after, beforeWrite, Session, sessionHeader } from '../session.ts';
import { restoreTtl } from './revert.ts';
import { valueField, valueFields } from '../json-value.ts';

const LINES = { ...commonHeaders, 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' };

/** Matches the space into which a query turns the unescaped sign of an offset such as `+01:00`. */
const DECODED_PLUS = /(?<=:[\d.]+) (?=\d\d:\d\d$)/;

/** Bounds the `current` values that a preview holds in the node's memory. */
const CURRENT_BYTES_MAX = 4 * 1024 * 1024;

const revertedKey = object(
  { action: oneOf(['restore', 'delete', 'skip']) },
  {
    ...bytesFields('key'),
    ...valueFields,
    ...bytesFields('current'),
    currentOmitted: described(
      boolean,
      'Set instead of `current` once a preview has listed 4 MiB of current values, and for a large Redis value.',
    ),
    reason: oneOf(['changed', 'missing', 'expired', 'leased', 'excluded']),
  },
);

const outcome = object(
  {
    to: described(string, 'The moment, in RFC 3339 format and UTC.'),
    plan: described(string, 'Pass it as `plan` to apply this preview, or to continue after an interruption.'),
    restored: integer(),
    deleted: integer(),
    skipped: integer(),
    atomic: described(boolean, 'Whether all writes fit into one transaction.'),
    keys: described(
      array(revertedKey),
      'The first 100 keys that are restored or deleted, up to about 1 MiB of restored values.',
    ),
    skippedKeys: described(array(revertedKey), 'The first 100 keys that are skipped.'),
    excluded: described(
      array(string),
      'The prefixes whose changes the history lacks. Their keys are left as they are.',
    ),
  },
  {
    withoutDeadline: described(integer(), 'The restored keys whose TTL the history cannot restore. Present unless 0.'),
    withoutTtl: described(integer(), 'The restored keys that had a TTL, and come back without one. Present unless 0.'),
    skippedPartitions: described(array(integer()), 'With `partial`, the partitions that are left out.'),
  },
);

export const revertPrefixRoute = route({
  method: 'POST',
  path: '/v1/revert',
  id: 'revertPrefix',
  summary: 'Revert the keys under a prefix to a moment',
  description:
    'Give either `to` or `plan`. Keys created since the moment are deleted. Values regain their deadlines. Keys that cannot be restored, that have expired by now, or that change after the preview, are skipped. `timeout` applies to each step.',
  query: {
    prefix: parameters.bytes('Reverts the keys that start with this.'),
    to: parameters.parsed(
      'The moment: how long ago, such as `10m`, or a time such as `2030-01-31T09:00:00Z`.',
      string.json,
      (text) => text.replace(DECODED_PLUS, '+'),
    ),
    plan: parameters.text('The `plan` of a preview or of an interrupted revert.'),
    dryRun: parameters.flag('Only previews the revert.'),
    restoreTtl,
    all: parameters.flag('Allows an empty prefix, which reverts every key.'),
    partial: parameters.flag('Leaves out the partitions whose history no longer reaches back to the moment.'),
    progress: parameters.flag(
      'Answers with lines of JSON: the counts after each transaction, and last the result or an error.',
    ),
    after,
    timeout: parameters.timeout,
  },
  // Each revert holds a slice of the history.
  concurrencyMax: 2,
  responses: {
    200: { description: 'What was reverted, or would be.', schema: outcome.json, headers: sessionHeader },
    404: { description: 'not-in-history: the moment is before the retained history.' },
  },
  async handle(call) {
    const { client, response, signal } = call;
    const { prefix = '', to, plan, dryRun, restoreTtl, all, partial, progress } = call.query;
    if (prefix.length === 0 && all !== true)
      throw badRequest('an empty prefix reverts every key; give a prefix, or confirm with all=true');
    if ((to === undefined) === (plan === undefined)) throw badRequest('give either to or plan, such as to=10m');
    await beforeWrite(call);
    const session = new Session(call);
    const writeLine = (counts: RevertProgress): void => {
      if (!response.headersSent) response.writeHead(200, LINES);
      if (!response.writableNeedDrain) response.write(`${JSON.stringify(counts)}\n`);
    };
    const reporting = { onServed: session.note.bind(session), onProgress: progress === true ? writeLine : undefined };
    const options = { ...call.options, ...reporting, signal, to, plan, dryRun, restoreTtl, all, partial };
    const reply = await client.revertPrefix(prefix, { ...options, currentBytesMax: CURRENT_BYTES_MAX }).then(
      (result) => json(resultToJson(result), 200, session.headers()),
      (error: unknown) => {
        if (!response.headersSent || !isExpected(error)) throw error;
        return errorReply(error);
      },
    );
    if (!response.headersSent) return reply;
    response.end(reply.body);
    return undefined;
  },
});

function resultToJson({ isAtomic, keys, skippedKeys, ...rest }: RevertPrefixResult): object {
  return { ...rest, atomic: isAtomic, keys: keys.map(keyToJson), skippedKeys: skippedKeys.map(keyToJson) };
}

function keyToJson(reverted: RevertedKey): object {
  const { action, key, current, isCurrentOmitted, reason } = reverted;
  return {
    action,
    ...bytesField('key', key),
    ...valueField(reverted),
    ...bytesField('current', current),
    currentOmitted: isCurrentOmitted,
    reason,
  };
}
