/**
 * What commands return, and how it is printed: as text for people, or as one JSON object to a line. Both are contracts,
 * described by `kvorum client --help`; new JSON fields may be added.
 */
import type { ServedBy } from '@kvorum/client';
import { hideTokens } from '@kvorum/client';
import type { ErrorReason } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { inTermsOfFlags } from '@kvorum/common/internal';
import { exitStatus } from '../process/exit-status.ts';
import type { Output } from './output.ts';
import { escapeControls } from '../text/terminal-text.ts';

/** A result or an event, in both output formats. */
export interface Message {
  /** The object to print in the JSON format. Without it, the text is printed in either format. */
  readonly json?: object;
  /** The lines for standard output. */
  readonly lines?: readonly string[];
  /** The bytes for standard output, which are not escaped. */
  readonly bytes?: Uint8Array;
  /** The lines for standard error, unless the JSON object is printed. */
  readonly notices?: readonly string[];
  /** A line for standard error in either format, printed before the rest. */
  readonly warning?: string | undefined;
}

/** The result of a command. */
export interface Report extends Message {
  /** The exit status. Default: 0. */
  readonly status?: number;
  /** Whether the status only answers "no", as for an absent key or a failed comparison. A script then continues. */
  readonly isNegativeAnswer?: boolean;
  /** Whether the command has changed something. If this report cannot be printed, the status is then 4 and not 1. */
  readonly hasWritten?: boolean;
  /** Any number of messages, which are printed no faster than they are read. */
  readonly stream?: AsyncIterable<Message>;
  /** A key that completion offers from now on. */
  readonly key?: Uint8Array;
  /** Whether the session is to end. */
  readonly exit?: boolean;
}

export const negativeAnswer = { status: exitStatus.mismatch, isNegativeAnswer: true };

export const notFound = { notices: ['not found'], ...negativeAnswer };

export interface Timing {
  readonly durationMs: number;
  readonly served: ServedBy | undefined;
}

/** An error as it is shown, whatever it came from. */
export interface ShownError {
  /** A code of KvorumError, or "usage". */
  readonly code: string;
  readonly reason?: ErrorReason | undefined;
  readonly message: string;
  readonly outcome: 'not-applied' | 'unknown';
  /** What to do about it. */
  readonly hint?: string | undefined;
  /** A command that safely repeats a write whose outcome is unknown, and the time at which it expires. */
  readonly repeat?: string | undefined;
  readonly repeatUntil?: string | undefined;
  /** The line of a script. */
  readonly line?: number | undefined;
}

export interface Destination {
  readonly output: Output;
  readonly isJson: boolean;
}

export function printMessage({ output, isJson }: Destination, message: Message, timing?: Timing): void {
  const { json, lines = [], bytes, notices = [], warning } = message;
  if (warning !== undefined) output.notice(warning);
  if (isJson && json !== undefined) return output.printJson(timing ? { ...json, timing: timingToJson(timing) } : json);
  for (const line of lines) output.printLine(line);
  if (bytes !== undefined) output.writeData(bytes);
  for (const line of notices) output.notice(line);
  if (timing !== undefined) output.notice(output.paintNotice('dim', describeTiming(timing)));
}

export function printError({ output, isJson }: Destination, error: ShownError): void {
  const { code, reason, outcome, hint, repeat, repeatUntil, line } = error;
  const message = hideTokens(inTermsOfFlags(error.message));
  if (isJson) return output.printJson({ error: { code, reason, message, outcome, hint, repeat, repeatUntil, line } });
  const place = line === undefined ? '' : `line ${line}: `;
  output.notice(output.paintNotice('red', `${place}${code === 'usage' ? message : escapeControls(message)}`));
  if (hint !== undefined) output.notice(hint);
  if (repeat !== undefined) output.notice(`  ${repeat}`);
}

/** A line of success, such as "OK version 3". */
export function ok(output: Output, text: string): string {
  return `${output.paintData('green', 'OK')} ${text}`;
}

function describeTiming({ durationMs, served }: Timing): string {
  const duration = `${durationMs < 10 ? durationMs.toFixed(2) : Math.round(durationMs)} ms`;
  if (served === undefined) return duration;
  const { node, group, ballot, revision, level, ageMs } = served;
  const by = `${duration}, served by ${nodeName(node)} for group ${group}, ballot ${ballot}, revision ${revision}`;
  if (level === 'linearizable') return by;
  return ageMs === undefined ? `${by}, ${level}` : `${by}, ${level}, at most ${ageMs} ms stale`;
}

function timingToJson({ durationMs, served }: Timing): Record<string, unknown> {
  return { durationMs: Math.round(durationMs * 1000) / 1000, ...served };
}
