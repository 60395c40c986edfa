/** Times as the history and the revert show them. Stateless. */

/**
 * Returns the time in the browser's zone, such as "2030-01-31 10:00:00.123+01:00". That is RFC 3339 with milliseconds,
 * so a revert accepts the text and returns to exactly that time.
 */
export function formatMoment(time: string): string {
  const date = new Date(time);
  const offsetMs = -date.getTimezoneOffset() * 60_000;
  const local = new Date(date.getTime() + offsetMs).toISOString().slice(0, -'Z'.length).replace('T', ' ');
  const offset = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return `${local}${offsetMs < 0 ? '-' : '+'}${offset}`;
}
