/**
 * The list of all commands, and the parser that selects one. Parsing, help and completion all read this list.
 */
import type { Given } from './arguments/command-arguments.ts';
import { splitFlags, unquoteFlags } from './arguments/command-arguments.ts';
import type { CommandSpec } from './arguments/command-spec.ts';
import { sections, topics } from './arguments/command-spec.ts';
import type { Command, CommandContext, ParsedCommand } from './command.ts';
import { defineCommand } from './command.ts';
import { backupCommands } from './commands/backup.ts';
import { clusterCommands } from './commands/cluster.ts';
import { historyCommands } from './commands/history.ts';
import { lease } from './commands/leases.ts';
import { locks } from './commands/lock-admin.ts';
import { lockCommands } from './commands/locks.ts';
import { du } from './commands/du.ts';
import { readCommands } from './commands/reads.ts';
import { exit, sessionCommands } from './commands/session.ts';
import { transactionCommands } from './commands/transactions.ts';
import { transferCommands } from './commands/transfer.ts';
import { ttlCommands } from './commands/ttl.ts';
import { watch } from './commands/watch.ts';
import { writeCommands } from './commands/writes.ts';
import { didYouMean } from './text/did-you-mean.ts';
import { parseDuration } from './arguments/duration.ts';
import type { HelpSubject } from './arguments/help.ts';
import { helpText } from './arguments/help.ts';
import { equivalentCommand, explainName } from './text/hints.ts';
import { shortFlagHint } from './arguments/short-flag-hint.ts';
import type { Report } from './output/report.ts';
import { explainShellCommand } from './text/shell-commands.ts';
import { showBytes } from './text/show-bytes.ts';
import type { Word } from './text/words.ts';
import { UsageError } from './text/words.ts';

export { commonFlags } from './arguments/command-spec.ts';

const help = defineCommand({
  name: 'help',
  section: sections.session,
  summary: 'list all commands, or explain a topic or a command',
  arguments: [{ name: 'TOPIC|COMMAND', kind: 'command', optional: true }],
  example: 'help cas',
  mode: 'session',
  parse(_given, word?: Word): HelpSubject {
    if (word === undefined) return { about: undefined };
    const name = word.text.toLowerCase();
    const subject = { about: findCommand(name), topic: topics.find((topic) => topic === name) };
    if (subject.about === undefined && subject.topic === undefined)
      throw new UsageError(unknownCommand(word, [], topics));
    return subject;
  },
  run: showHelp,
});

/** All commands, in the order in which the help lists them. */
export const commandTable: readonly Command[] = [
  ...readCommands,
  du,
  ...writeCommands,
  ...transferCommands,
  ...transactionCommands,
  watch,
  ...historyCommands,
  ...ttlCommands,
  lease,
  ...lockCommands,
  locks,
  ...backupCommands,
  ...clusterCommands,
  ...sessionCommands,
  help,
  exit,
];

export function findCommand(name: string): CommandSpec | undefined {
  return commandNamed(name);
}

function commandNamed(name: string): Command | undefined {
  return commandTable.find((command) => command.name === name || command.aliases.includes(name));
}

export function parseCommand(words: readonly Word[]): ParsedCommand {
  const [first, ...rest] = words;
  if (first === undefined) throw new UsageError('no command was given');
  const command = commandNamed(first.text) ?? commandNamed(first.text.toLowerCase());
  if (command === undefined) throw new UsageError(unknownCommand(first, rest));
  try {
    return parseGiven(command, splitFlags(command, rest));
  } catch (error) {
    // A word like --ttl="5s" is a key or value wherever the command is valid that way.
    const unquoted = error instanceof UsageError ? unquoteFlags(command, rest) : undefined;
    if (unquoted === undefined) throw error;
    return parseGiven(command, splitFlags(command, unquoted));
  }
}

function parseGiven(command: Command, given: Given): ParsedCommand {
  const { flags } = given;
  if (flags.has('--help')) {
    const run = (context: CommandContext): Report => showHelp({ about: command }, context);
    return { name: 'help', mode: 'session', json: false, timeoutMs: undefined, given, run };
  }
  const timeout = flags.get('--timeout');
  const parsed = command.parse(given, {
    json: flags.has('--json'),
    timeoutMs: timeout && parseDuration('--timeout', timeout, undefined, 'ms'),
  });
  return withShortFlagWarning(parsed);
}

/** Warns of a first operand that looks like a flag. Later operands may be values, which can be anything. */
function withShortFlagWarning(command: ParsedCommand): ParsedCommand {
  const hint = shortFlagHint(command.given.spec, command.given.operands.slice(0, 1));
  if (hint === undefined) return command;
  return {
    ...command,
    run(context) {
      context.output.notice(`warning: ${hint}`);
      return command.run(context);
    },
  };
}

function showHelp(subject: HelpSubject, { output }: CommandContext): Report {
  return { lines: helpText(commandTable, subject, output.paintData) };
}

function unknownCommand({ text, bytes }: Word, rest: readonly Word[], otherNames: readonly string[] = []): string {
  const names = commandTable.flatMap((spec) => [spec.name, ...spec.aliases]);
  const suggestion = equivalentCommand(text) ?? didYouMean(text, [...names, ...otherNames]);
  const hint = suggestion === undefined ? '"help" lists the commands' : `did you mean "${suggestion}"?`;
  const typed = [text, ...rest.map((word) => word.text)];
  const cause = explainName(text) ?? explainShellCommand(typed, (name) => names.includes(name));
  return `unknown command "${showBytes(bytes)}"; ${cause ?? hint}`;
}
