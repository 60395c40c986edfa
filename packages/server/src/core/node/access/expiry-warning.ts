const WARNING_MS_MAX = 30 * 24 * 3_600_000;
/**
 * The fraction of the lifetime that is left when warnings begin. Tools that renew automatically do so with a third or a
 * half of the lifetime left.
 */
const WARNING_SHARE = 1 / 4;

/** The time from which the expiry of a certificate or a token deserves a warning. */
export function warningTimeMs(validFromMs: number, expiresAtMs: number): number {
  return expiresAtMs - Math.min(WARNING_MS_MAX, WARNING_SHARE * (expiresAtMs - validFromMs));
}
