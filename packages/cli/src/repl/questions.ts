/**
 * Asks questions on the terminal with inquirer. Each question gets its own input stream, so that inquirer's readline
 * and the line editor never read the same stream.
 */
import { PassThrough, Writable } from 'node:stream';
import type { Readable } from 'node:stream';
import type { WriteStream } from 'node:tty';
import { nodeName } from '@kvorum/common';
import type { Client } from '@kvorum/client';
import { levelNames } from '@kvorum/client';
import type { CommandSpec } from '../arguments/command-spec.ts';
import type { TerminalInput } from './terminal-input.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { Word } from '../text/words.ts';
import { shellWord } from '../text/words.ts';

const CTRL_D = 0x04;
const ENTER = 0x0d;

export interface Choice {
  readonly name: string;
  readonly value: string;
}

/** Each method resolves with undefined if the user cancels the question with Ctrl-C or Ctrl-D. */
export interface Questions {
  ask(message: string, allowEmpty: boolean): Promise<string | undefined>;
  choose(message: string, choices: readonly Choice[]): Promise<string | undefined>;
  confirm(message: string): Promise<boolean | undefined>;
}

export class TerminalQuestions implements Questions {
  readonly #input: TerminalInput;
  readonly #output: Writable;

  constructor(input: TerminalInput, output: Writable) {
    this.#input = input;
    this.#output = output;
  }

  ask(message: string, allowEmpty: boolean): Promise<string | undefined> {
    const validate = (answer: string): true | string => {
      if (answer === '' && !allowEmpty) return 'it cannot be empty';
      return true;
    };
    return this.#prompt((prompt) => prompt<{ answer: string }>([{ type: 'input', name: 'answer', message, validate }]));
  }

  choose(message: string, choices: readonly Choice[]): Promise<string | undefined> {
    return this.#prompt((prompt) =>
      prompt<{ answer: string }>([{ type: 'select', name: 'answer', message, choices: [...choices] }]),
    );
  }

  confirm(message: string): Promise<boolean | undefined> {
    return this.#prompt((prompt) =>
      prompt<{ answer: boolean }>([{ type: 'confirm', name: 'answer', message, default: false }]),
    );
  }

  async #prompt<T>(ask: (prompt: PromptModule) => Promise<{ answer: T }>): Promise<T | undefined> {
    const input = new PassThrough();
    const lines = new LineByLine(input);
    const cancellation = new AbortController();
    const cancel = (): void => cancellation.abort();
    const endDiversion = this.#input.divert({
      onData: (chunk) => {
        if (chunk.includes(CTRL_D)) cancel();
        else lines.push(chunk);
      },
      onEnd: cancel,
    });
    try {
      const prompt = await promptModule(input, keptOpen(this.#output), cancellation.signal);
      const answered = ask(prompt);
      lines.start();
      const { answer } = await answered;
      endDiversion();
      const typedAhead = lines.stop();
      this.#input.unread(typedAhead);
      return answer;
    } catch (error) {
      if (isCancellation(error)) return undefined;
      throw error;
    } finally {
      lines.stop();
      endDiversion();
    }
  }
}

/** The number of event loop turns that inquirer is given to start listening, or to consume a line. */
const INQUIRER_TURNS = 5;

/**
 * Passes input to inquirer one line at a time, because inquirer would discard whatever follows the line that answers
 * the question.
 */
class LineByLine {
  readonly #target: PassThrough;
  #pending: Buffer = Buffer.alloc(0);
  /** Whether inquirer is still starting, or consuming the last line. */
  #isInquirerBusy = true;
  #isStopped = false;

  constructor(target: PassThrough) {
    this.#target = target;
  }

  push(chunk: Buffer): void {
    this.#pending = Buffer.concat([this.#pending, chunk]);
    if (!this.#isInquirerBusy) this.#passNextLine();
  }

  start(): void {
    afterTurns(INQUIRER_TURNS, () => this.#passNextLine());
  }

  /** Stops passing input on, and returns the bytes that inquirer has not received. */
  stop(): Buffer {
    this.#isStopped = true;
    return this.#pending;
  }

  #passNextLine(): void {
    this.#isInquirerBusy = this.#pending.length > 0;
    if (!this.#isInquirerBusy || this.#isStopped) return;
    const end = this.#pending.indexOf(ENTER);
    const length = end === -1 ? this.#pending.length : end + 1;
    const line = this.#pending.subarray(0, length);
    this.#pending = this.#pending.subarray(length);
    this.#target.write(line);
    afterTurns(INQUIRER_TURNS, () => this.#passNextLine());
  }
}

type PromptModule = Awaited<ReturnType<typeof promptModule>>;

/** Loads inquirer at the first question. A static import would double the startup time of a plain command. */
async function promptModule(input: Readable, output: Writable, signal: AbortSignal) {
  const { default: inquirer } = await import('inquirer');
  return inquirer.createPromptModule({ input, output, signal });
}

/**
 * Wraps `output` to keep it open. Inquirer ends its output stream after each question, which only process.stdout would
 * survive.
 */
function keptOpen(output: Writable): Writable {
  const wrapper = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      output.write(chunk);
      done();
    },
  });
  const terminal = output as Partial<WriteStream>;
  return Object.assign(wrapper, { isTTY: terminal.isTTY, columns: terminal.columns, rows: terminal.rows });
}

function afterTurns(turns: number, action: () => void): void {
  if (turns === 0) action();
  else setImmediate(() => afterTurns(turns - 1, action));
}

function isCancellation(error: unknown): boolean {
  return error instanceof Error && /^(?:Exit|Abort|Cancel)PromptError$/.test(error.name);
}

/** Asks for the arguments that a command lacks. Returns undefined if the user cancels or declines to confirm. */
export async function completeByAsking(
  spec: CommandSpec,
  given: readonly Word[],
  questions: Questions,
  client: Client,
): Promise<Word[] | undefined> {
  const words = [shellWord(spec.name), ...given];
  for (const argument of spec.arguments.slice(given.length)) {
    const answer = await askForArgument(spec.name, argument, questions, client);
    if (answer === undefined) return undefined;
    // An answer is taken literally, even if it begins with a dash. However, @FILE still names a file.
    words.push({ ...shellWord(answer), literal: answer === '' || answer.startsWith('-') });
  }
  if (spec.name === 'delete') {
    const isConfirmed = await questions.confirm(`Delete ${words[1]?.text ?? 'it'}?`);
    if (isConfirmed !== true) return undefined;
  }
  return words;
}

function askForArgument(
  commandName: string,
  argument: CommandSpec['arguments'][number],
  questions: Questions,
  client: Client,
): Promise<string | undefined> {
  switch (argument.kind) {
    case 'node':
      return questions.choose('Which node?', nodeChoices(client));
    case 'group':
      return questions.choose('Which group?', groupChoices(client));
    case 'level': {
      const levels = levelNames.filter((name) => name !== 'bounded:MS');
      return questions.choose('Which consistency level should reads use?', plainChoices(levels));
    }
    case 'switch':
      return questions.choose(`${commandName}?`, plainChoices(['on', 'off']));
    default:
      return questions.ask(`${argument.name}:`, argument.kind === 'value');
  }
}

function plainChoices(values: readonly string[]): Choice[] {
  return values.map((value) => ({ name: value, value }));
}

function nodeChoices(client: Client): Choice[] {
  return (client.layout?.nodes ?? []).map(({ id, address }) => ({
    name: escapeControls(`${nodeName(id)}  ${address.host}:${address.port}`),
    value: nodeName(id),
  }));
}

function groupChoices(client: Client): Choice[] {
  return (client.layout?.groups ?? []).map(({ id, members }) => ({
    name: `${id}  on ${members.map(nodeName).join(' ')}${id === 0 ? '  (the layout)' : ''}`,
    value: String(id),
  }));
}
