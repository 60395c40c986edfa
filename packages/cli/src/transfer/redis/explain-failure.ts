/** Gives the failure of an import from Redis its remedy, and the code that decides its exit status. Stateless. */
import { KvorumError } from '@kvorum/common';
import { escapeControls } from '../../text/terminal-text.ts';
import { ServerRefusal } from './connection.ts';
import { PASSWORD_VARIABLE } from './login.ts';
import { REPLICA_REMEDY } from './server-info.ts';

export const RIGHTS_REMEDY = 'the user needs the rights ~* +@read +select +info';
const PASSWORD_REMEDY = `put its password in the variable ${PASSWORD_VARIABLE}`;

/** The remedies by the first word of an error reply. */
const denials = new Map([
  ['NOAUTH', PASSWORD_REMEDY],
  ['WRONGPASS', PASSWORD_REMEDY],
  ['NOPERM', `${RIGHTS_REMEDY}, and in a Redis Cluster +cluster|nodes +readonly`],
]);
const outages = new Map([
  ['MASTERDOWN', REPLICA_REMEDY],
  ['LOADING', 'wait until INFO shows loading:0'],
  ['MOVED', 'name a primary, and let any resharding end'],
  ['ASK', 'let the resharding end'],
]);

export function explainFailure(error: unknown, hasWritten: boolean): unknown {
  // The status of a usage error, such as a full TMPDIR, promises that nothing was written.
  if (hasWritten && error instanceof Error && !(error instanceof KvorumError || error instanceof ServerRefusal))
    return new KvorumError('unavailable', error.message, { cause: error });
  if (!(error instanceof ServerRefusal)) return error;
  const [kind = ''] = error.message.split(' ');
  const text = `${error.server} answered: ${escapeControls(error.message).replace(/\.$/, '')}`;
  const remedy = denials.get(kind) ?? outages.get(kind);
  return new KvorumError(denials.has(kind) ? 'forbidden' : 'unavailable', remedy ? `${text}; ${remedy}` : text);
}
