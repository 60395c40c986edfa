/**
 * A Logger that suppresses repeats, so that a flapping link can neither fill a disk nor hide other events. For each
 * event and subject it writes the first line at once, and then at most one summary per interval, with the number of
 * suppressed lines.
 *
 * Only lines with an `event` field are throttled. The fields `peer`, `group`, `epoch` and `token` form the subject;
 * lines without them share one. State: the subjects that were logged in the last interval.
 */
import type { Clock, LogFields, Logger } from '@kvorum/common';

type Level = 'debug' | 'info' | 'warn' | 'error';

interface Repeated {
  /** The number of lines suppressed since the last written one. */
  count: number;
  level: Level;
  message: string;
  fields: LogFields;
}

export interface ThrottledLogger extends Logger {
  /** Writes the pending summaries now, because the process is ending. */
  flush(): void;
}

/**
 * Wraps a logger so that it suppresses repeated lines. `subjectsMax` bounds the pairs of event and subject that are
 * tracked at once. Beyond it, further subjects of an event share one count.
 */
export function throttledLogger(
  logger: Logger,
  clock: Clock,
  intervalMs: number,
  subjectsMax: number,
): ThrottledLogger {
  const subjects = new Map<string, Repeated>();

  const tellRest = ({ count, level, message, fields }: Repeated): void => {
    const period = `${intervalMs / 1000} s`;
    logger[level](`${message} … and ${count} more like it in the last ${period}`, { ...fields, repeated: count });
  };
  const endInterval = (subject: string): void => {
    const repeated = subjects.get(subject);
    if (repeated === undefined) return;
    if (repeated.count === 0) {
      subjects.delete(subject);
      return;
    }
    tellRest(repeated);
    repeated.count = 0;
    clock.setTimer(intervalMs, () => endInterval(subject));
  };
  const write = (level: Level) => (message: string, fields?: LogFields) => {
    const event = fields?.['event'];
    if (fields === undefined || event === undefined) {
      logger[level](message, fields);
      return;
    }
    const exact = `${event} ${fields['peer'] ?? ''} ${fields['group'] ?? ''} ${fields['epoch'] ?? ''} ${fields['token'] ?? ''}`;
    const subject = subjects.has(exact) || subjects.size < subjectsMax ? exact : String(event);
    const repeated = subjects.get(subject);
    if (repeated !== undefined) {
      Object.assign(repeated, { level, message, fields, count: repeated.count + 1 });
      return;
    }
    subjects.set(subject, { count: 0, level, message, fields });
    logger[level](message, fields);
    clock.setTimer(intervalMs, () => endInterval(subject));
  };
  return {
    debug: write('debug'),
    info: write('info'),
    warn: write('warn'),
    error: write('error'),
    flush: () => {
      for (const repeated of subjects.values()) if (repeated.count > 0) tellRest(repeated);
      subjects.clear();
    },
  };
}
