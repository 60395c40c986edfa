/** The warnings about what other writers have done to an index. A client gives each kind once per index. */
import type { ClientContext } from '../../calls/context.ts';
import { hideTokens } from '../../calls/options/secret.ts';
import { IndexMemory } from './index-memory.ts';
import type { StoredIndex } from './stored-index.ts';
import { UniqueViolationError } from './unique-violation-error.ts';

const givenCodes = new IndexMemory(() => new Set<string>());

export function warnOfDuplicate(context: ClientContext, index: StoredIndex, key: string, holder: string): void {
  const remedy =
    'a writer without the index has stored it, and get() returns only one of them; ' +
    'change or delete the other, and call reindex() to list all duplicates';
  const describe = () => new UniqueViolationError(index.format.name, [{ index: index.name, key, holder }], remedy);
  warnOnce(context, index, 'KVORUM_INDEX_DUPLICATE', () => describe().message);
}

export function warnOfChangedFunction(context: ClientContext, index: StoredIndex, key: string): void {
  warnOnce(context, index, 'KVORUM_INDEX_FUNCTION_CHANGED', () => {
    const record = JSON.stringify(hideTokens(`${index.format.name}/${key}`));
    const cause = `the writer of ${record} has computed another value for ${index.title} than this program does`;
    const remedy = 'give the index a new version whenever its schema, or anything that its function uses, changes';
    return `${cause}, so look-ups scan until the index has been checked; ${remedy}`;
  });
}

function warnOnce(context: ClientContext, index: StoredIndex, code: string, message: () => string): void {
  const codes = givenCodes.of(context, index);
  if (codes.has(code)) return;
  codes.add(code);
  process.emitWarning(message(), { type: 'KvorumWarning', code });
}
