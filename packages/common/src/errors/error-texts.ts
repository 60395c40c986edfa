/**
 * The one place that reads Kvorum's own error messages.
 *
 * Invariants: a pattern that is applied to an error's message starts at its first character and spans no text of a
 * user, so no key or value can decide a match. Clients and peers of release 0.8 read these texts too, so a node must
 * not reword them.
 */
import type { ErrorCode } from './errors.ts';
import type { ErrorReason } from './reasons.ts';
import { errorReasons, reasonCodes } from './reasons.ts';

/** The start of the message of a refusal for disk space. @internal */
export const DISK_REFUSAL = 'not enough disk space';
/** Like `DISK_REFUSAL`, for a full quota. @internal */
export const QUOTA_REFUSAL = 'quota exceeded';

/** The refusals of a node of release 0.8, which sends no reasons. */
const reasonTexts: Partial<Record<ErrorReason, readonly RegExp[]>> = {
  quota: [/^quota exceeded/],
  disk: [/^not enough disk space/],
  'key-size': [/^the (?:key|prefix|prefix of a quota|lock's name|end of the range) has \d+ bytes/],
  'value-size': [/^the (?:[a-z']+ )?(?:value|label) has \d+ bytes/],
  'request-size': [
    /^the transaction (?:has \d+ bytes|exceeds )/,
    /^there are \d+ (?:[a-z]+ in the (?:transaction|reservation)|leases to renew)/,
    /^the \d+ [a-z]+ have \d+ bytes/,
  ],
  'table-full': [/^the token table /, /^there are \d+ (?:quotas|prefixes) /, /^the index cannot be registered/],
  watches: [/^the connection has reached its limit of \d+ watches/],
};

/** The texts that only Kvorum itself acts on. A pattern's group captures the text's datum. */
const phrases = {
  'over-read-budget': /^too many bytes of read replies are in flight/,
  'over-read-share': /^this client's reads exceed its share of the node's time/,
  'open-snapshots':
    /^no snapshot was taken: n\d+ (?:has reached its limit of \d+|keeps too much memory for) open snapshots/,
  'silent-pin': /^the snapshot has expired because (n\d+ does not answer)/,
  'unfinished-restore': /^a restore is unfinished, so the cluster serves no keys/,
  'too-many-redis-keys': /^the request touches more than /,
  'earliest-moment': /^the history does not reach back to .+; the earliest moment is (\S+)$/,

  // The bodies of refused WebSocket handshakes.
  'not-a-member': /^it is not a member of a cluster yet$/,
  'cannot-relay': /^cannot relay/,
  'no-upgrade': /without its WebSocket upgrade/,
  'needs-tls': /\bTLS\b/,
  // The first form is that of releases 0.1 to 0.7, the second that of 0.0.
  'newest-protocol': /\bspeaks (?:client protocol (?:\d{1,9} to )?|kvorum\.client\.)(\d{1,9})\b/,
};

/** Derives the reason of a refusal that a node of release 0.8 has sent. @internal */
export function reasonInText(code: ErrorCode, text: string): ErrorReason | undefined {
  return errorReasons.find(
    (reason) => reasonCodes[reason] === code && reasonTexts[reason]?.some((pattern) => pattern.test(text)),
  );
}

/** Whether the text is the named one. @internal */
export function hasPhrase(text: string, phrase: keyof typeof phrases): boolean {
  return phrases[phrase].test(text);
}

/** Returns the datum of the named text, or undefined for any other text. @internal */
export function readPhrase(
  text: string,
  phrase: 'earliest-moment' | 'silent-pin' | 'newest-protocol',
): string | undefined {
  return phrases[phrase].exec(text)?.[1];
}

/** Removes the library's advice from the message of a `bad-cursor`, for a program that gives its own. @internal */
export function withoutCursorAdvice(message: string): string {
  return message.replace(/; start a new watch without a cursor$/, '');
}
