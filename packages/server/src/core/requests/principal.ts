/**
 * A principal is the owner of a session: a number that stands for a credential in the log. Stateless.
 */
import type { Credential } from '@kvorum/common';
import { fingerprintOf } from '@kvorum/common/internal';

/** These numbers are stored. A token that is created again under the same name is another principal. */
export function principalOf(credential: Credential): number {
  switch (credential.type) {
    case 'anonymous':
      return 0;
    case 'node':
      return 1;
    case 'token':
      return 2 + fingerprintOf(credential.hash);
  }
}
