/**
 * The one place that reads Kvorum's own error messages. A refusal travels as a code and a message, so its reason is
 * derived from the message, which works against servers of every release.
 *
 * Invariants: a pattern that is applied to an error's message starts at its first character and spans no text of a
 * user, so no key or value can decide a match. Released clients and peers read these texts too: never reword them.
 */

/**
 * Tells apart the causes of errors that share a code. Later releases may add reasons.
 * docs/reference/errors.md is generated from these comments.
 */
export type ErrorReason =
  /** The write would exceed the quota of a prefix. Delete keys or raise the quota. */
  | 'quota'
  /** The write would add data to full disks. Delete keys or add space. */
  | 'disk'
  /** A key, a prefix, the bound of a range or a lock's name is too long. */
  | 'key-size'
  /** A value or a lock's label is too long. */
  | 'value-size'
  /** A transaction or another request has too many bytes, steps or partitions. Split it. */
  | 'request-size'
  /** The request reads or returns too many bytes. Read fewer keys at once. */
  | 'result-size'
  /** The cluster cannot hold more tokens, quotas, indexes or prefixes with history settings. Remove unused ones. */
  | 'table-full'
  /** A limit on leases, lock claims or the keys of a lease is reached. */
  | 'leases'
  /** The connection has too many watches. Close some, or watch a common prefix. */
  | 'watches'
  /** The key holds a large collection or string of the Redis port. Read it with a Redis client. */
  | 'large-redis-value';

/** The start of the message of a refusal for disk space. A separate code would break older clients. @internal */
export const DISK_REFUSAL = 'not enough disk space';
/** Like `DISK_REFUSAL`, for a full quota. @internal */
export const QUOTA_REFUSAL = 'quota exceeded';

interface ReasonRule {
  readonly reason: ErrorReason;
  readonly code: 'too-large' | 'limit-exceeded';
  readonly texts: readonly RegExp[];
}

/** The code and the messages of each reason. @internal */
export const reasonRules: readonly ReasonRule[] = [
  { reason: 'quota', code: 'too-large', texts: [/^quota exceeded/] },
  { reason: 'disk', code: 'too-large', texts: [/^not enough disk space/] },
  {
    reason: 'key-size',
    code: 'too-large',
    texts: [
      /^the (?:key|prefix|prefix of a quota|bucket's prefix|lock's name|end of the range) has \d+ bytes/,
      /^(?:a prefix|a separator|from|to) has \d+ bytes/,
    ],
  },
  {
    reason: 'value-size',
    code: 'too-large',
    texts: [
      /^the (?:[a-z']+ )?(?:value|label) has \d+ bytes/,
      /^(?:the [a-z]+|an element of the collection) would have \d+ bytes/,
    ],
  },
  {
    reason: 'request-size',
    code: 'too-large',
    texts: [
      /^the transaction (?:has \d+ bytes|exceeds )/,
      /^a transaction of this size /,
      /^there are \d+ (?:[a-z]+ in the (?:transaction|reservation)|leases to renew)/,
      /^the \d+ [a-z]+ have \d+ bytes/,
      /^the request touches more than /,
      /^the commands take too long together/,
      /^the (?:URL and headers exceed|chunk extensions are too large)/,
    ],
  },
  {
    reason: 'result-size',
    code: 'too-large',
    texts: [/^the (?:transaction returns|request reads or returns|values have) more than /],
  },
  {
    reason: 'table-full',
    code: 'too-large',
    texts: [/^the token table /, /^there are \d+ (?:quotas|prefixes) /, /^the index cannot be registered/],
  },
  { reason: 'leases', code: 'limit-exceeded', texts: [/^a partition has at most \d+ leases/] },
  { reason: 'watches', code: 'limit-exceeded', texts: [/^the connection has reached its limit of \d+ watches/] },
];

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

/** The code of every reason, including those that only a client gives, which need no rule. @internal */
export const reasonCodes: readonly { readonly reason: ErrorReason; readonly code: string }[] = [
  ...reasonRules,
  { reason: 'large-redis-value', code: 'unsupported' },
];

/** Derives the reason of a refusal from its original message. A `KvorumError` has its `reason` already. @internal */
export function reasonOf({
  code,
  message,
}: {
  readonly code: string;
  readonly message: string;
}): ErrorReason | undefined {
  // eslint-disable-next-line no-restricted-syntax -- This is the table that the rule points to.
  return reasonRules.find((rule) => rule.code === code && rule.texts.some((text) => text.test(message)))?.reason;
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
