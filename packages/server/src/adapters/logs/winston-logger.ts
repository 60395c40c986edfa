/**
 * The Logger port on winston: readable lines for people, one JSON object per line for programs; always on stderr.
 */
import type { LogFields, Logger } from '@kvorum/common';
import winston from 'winston';
import { escapeControls } from './escape-controls.ts';
import type { LogFormat, LogLevel } from './log-options.ts';
import { logLevels } from './log-options.ts';

export interface ProcessLogger extends Logger {
  /** Calls back once everything is written. */
  end(done: () => void): void;
}

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** Only text has colours. */
  readonly color: boolean;
}

export function createLogger({ level, format, color }: LoggerOptions): ProcessLogger {
  const logger = winston.createLogger({
    level,
    format: format === 'text' ? textFormat(level, color) : jsonFormat(),
    transports: [new winston.transports.Console({ stderrLevels: [...logLevels] })],
  });
  let hasEnded = false;
  // winston formats even what it then drops, and throws at what comes after its end.
  const write = (name: LogLevel) => (message: string, fields?: LogFields) => {
    // One object: with separate arguments, winston takes the fields for printf values if the message contains a token such as %d.
    if (!hasEnded && logger.isLevelEnabled(name)) logger.log({ ...fields, level: name, message });
  };
  return {
    error: write('error'),
    warn: write('warn'),
    info: write('info'),
    debug: write('debug'),
    end: (done) => {
      hasEnded = true;
      logger.on('finish', done);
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

/** The message says it all; fields are for programs, and a stack for whoever asks for everything. */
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
