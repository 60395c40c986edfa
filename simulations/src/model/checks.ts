/** The checks of a transaction. */
import type { TransactionCheck } from '@kvorum/common';
import { decodeUtf8 } from '@kvorum/common';
import type { GroupModel } from './group-model.ts';

export function passes(model: GroupModel, check: TransactionCheck): boolean {
  const key = decodeUtf8(check.key);
  const found = model.values.get(key);
  switch (check.type) {
    case 'version':
      return (found?.version ?? 0) === check.version;
    case 'exists':
      return found !== undefined;
    case 'value':
      return found?.value === decodeUtf8(check.value);
    case 'absent-or-value':
      return found === undefined || found.value === decodeUtf8(check.value);
    // The model has no registrations.
    case 'index':
    case 'orphan':
    case 'unlisted':
      return false;
    // The model sees commands without their requests.
    case 'chain':
      return check.position === 0;
    case 'lock':
      return model.queueOf(key).some(({ token, permits }, place) => token === check.token && place < permits);
  }
}
