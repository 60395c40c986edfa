/** The rules of age's specification for a header's stanzas. The library checks only those before the first match. */
import type { Stanza } from 'age-encryption';

const WRAPPED_KEY_BYTES = 32;
/** The types of stanza that an identity file can open. */
const TYPES = [
  { name: 'X25519', identityStart: 'AGE-SECRET-KEY-1', shareBytes: 32 },
  { name: 'mlkem768x25519', identityStart: 'AGE-SECRET-KEY-PQ-1', shareBytes: 1120 },
];

/** A stanza is ignored unless one of the identities has its type. */
export function areWellFormed(stanzas: readonly Stanza[], identities: readonly string[]): boolean {
  const types = TYPES.filter(({ identityStart }) => identities.some((identity) => identity.startsWith(identityStart)));
  return stanzas.every(({ args: [name, share = '', ...more], body }) => {
    if (name === 'scrypt') return stanzas.length === 1;
    const type = types.find((each) => each.name === name);
    if (type === undefined) return true;
    return more.length === 0 && isBase64Of(type.shareBytes, share) && body.length === WRAPPED_KEY_BYTES;
  });
}

/** Accepts only the canonical encoding, without padding. */
function isBase64Of(length: number, text: string): boolean {
  const bytes = Buffer.from(text, 'base64');
  return bytes.length === length && bytes.toString('base64').replace(/=+$/, '') === text;
}
