/** The progress of this process's start. Importing this file begins it, which must precede the storage thread. */
import path from 'node:path';
import type { LogFormat } from '../adapters/logs/log-options.ts';
import { StartProgress } from '../adapters/process/start-progress.ts';
import { hasWorkingDirectory } from '../adapters/process/start-thread.ts';
import { flags } from '../config/command-line.ts';

const autoLogFormat = process.stderr.isTTY ? 'text' : 'json';
export const logFormat: LogFormat = flags.logFormat === 'auto' ? autoLogFormat : flags.logFormat;

const logsAddress = flags.logLevel === 'info' || flags.logLevel === 'debug';

export const startProgress = StartProgress.begin({
  directory: hasWorkingDirectory() ? path.resolve(flags.dataDir) : flags.dataDir,
  format: logFormat,
  hostToAnnounce: flags.port === 0 && logsAddress ? flags.host : undefined,
});
