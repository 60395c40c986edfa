/**
 * Implements the Logger port with winston: readable lines for people, one JSON object per line for programs; always on
 * stderr.
 *
 * State: the number of lines dropped since the last report. Invariant: a reader that has stopped costs a bounded amount
 * of memory.
 */
import type { Counter, LogFields, Logger } from '@kvorum/common';
import winston from 'winston';
import { escapeControls } from './escape-controls.ts';
import type { LogFormat, LogLevel } from './log-options.ts';
import { logOutput } from './log-output.ts';

/** The size of the unread output from which lines are dropped, until the reader has caught up. */
const BACKLOG_BYTES_MAX = 1024 * 1024;

export interface ProcessLogger extends Logger {
  /** Calls back once everything is written. */
  end(done: () => void): void;
}

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** Only text has colours. */
  readonly color: boolean;
  readonly droppedLines?: Counter;
}

export function createLogger({ level, format, color, droppedLines }: LoggerOptions): ProcessLogger {
  const output = logOutput();
  const { stream } = output;
  const logger = winston.createLogger({
    level,
    format: format === 'text' ? textFormat(level, color) : jsonFormat(),
    transports: [new winston.transports.Stream({ stream })],
  });
  let hasEnded = false;
  let dropped = 0;
  // winston formats even the lines that it then drops, and throws on a write after `end`.
  const write = (name: LogLevel) => (message: string, fields?: LogFields) => {
    if (hasEnded || !logger.isLevelEnabled(name)) return;
    if (dropped > 0 || stream.writableLength > BACKLOG_BYTES_MAX) {
      droppedLines?.add(1);
      dropped += 1;
      if (dropped === 1) stream.write('', reportDropped);
      return;
    }
    // One object: with separate arguments, winston takes the fields for printf values if the message contains a token
    // such as %d.
    logger.log({ ...fields, level: name, message });
  };
  const reportDropped = (): void => {
    const fields = { event: 'log.dropped', dropped };
    dropped = 0;
    const message = `${fields.dropped} log lines were dropped, because the terminal or pipe took no output`;
    write(level === 'error' ? 'error' : 'warn')(message, fields);
  };
  return {
    error: write('error'),
    warn: write('warn'),
    info: write('info'),
    debug: write('debug'),
    end: (done) => {
      hasEnded = true;
      logger.on('finish', () => output.flush(done));
      logger.end();
    },
  };
}

function jsonFormat(): winston.Logform.Format {
  const { combine, timestamp, json, printf } = winston.format;
  // JSON itself escapes only the ASCII control characters.
  const escaped = printf((info) => escapeControls(info[Symbol.for('message')] as string));
  return combine(timestamp(), json(), escaped);
}

/** Prints only the message, since the fields are for programs. A stack is added at debug level. */
function textFormat(level: LogLevel, color: boolean): winston.Logform.Format {
  const { combine, timestamp, printf, colorize } = winston.format;
  const line = printf(({ level: name, message, timestamp: time, stack }) => {
    const text = `${String(time)} ${name} ${escapeControls(String(message))}`;
    if (level !== 'debug' || typeof stack !== 'string') return text;
    // A stack repeats the error's message, so only its frames may start a line.
    return [text, ...stack.split(/\n(?= +at )/).map(escapeControls)].join('\n');
  });
  return combine(timestamp({ format: 'HH:mm:ss.SSS' }), ...(color ? [colorize()] : []), line);
}
