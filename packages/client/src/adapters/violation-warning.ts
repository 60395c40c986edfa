/** Tells an application that an invariant of its client does not hold. */

export function warnOfViolation(invariant: string, isFirst: boolean): void {
  if (!isFirst) return;
  const message = `the Kvorum client violates an invariant: ${invariant}; it keeps running; report this as a bug`;
  process.emitWarning(message, { type: 'KvorumWarning', code: 'KVORUM_INVARIANT_VIOLATED' });
}
