/** The arguments and flags of the settings below `kvorum cluster set`. `history` and `quota` also stand alone. */
import type { Command } from 'commander';
import { Argument, InvalidArgumentError } from 'commander';
import { readSize } from '@kvorum/common/internal';
import { escapesOption } from '../arguments/escapes-flag.ts';
import type { RunAction } from './admin-program.ts';
import { runSetBackupInterval } from './backup-interval-command.ts';
import type { ChangeFlags } from './change-commands.ts';
import { runChange } from './change-commands.ts';
import type { HistoryFlags } from './history-commands.ts';
import { runSetHistory } from './history-commands.ts';
import type { QuotaFlags } from './quota-commands.ts';
import { runSetQuota } from './quota-commands.ts';

export const REPEAT = 'Some partitions may have applied the command; repeat it.';

export function defineLeaders(command: Command, run: RunAction): void {
  command
    .description('spread the leaders over all nodes, or let one healthy node lead every partition that it hosts')
    .addArgument(
      new Argument(
        '<MODE>',
        '"even" shares the load, and is the default; "single" is faster for Redis clients that wait for each reply',
      ).choices(['even', 'single']),
    )
    .argument(
      '[NODE]',
      'with "single": the node that leads while it is healthy, as a name such as n3 or an address (default: the lowest id)',
    )
    .action((mode: 'even' | 'single', node: string | undefined) => {
      const request = { type: 'leaders', mode, node } as const;
      return run((context) => runChange(context, request, command.optsWithGlobals<ChangeFlags>()));
    });
}

export function defineHistory(command: Command, run: RunAction): void {
  command
    .description('show or change how many past changes the cluster keeps; asks first if that can drop some')
    .addArgument(new Argument('[STATE]', '"off" stops recording and drops the history').choices(['on', 'off']))
    .showHelpAfterError(
      'A limit needs its flag, as in "kvorum cluster set history --age 7d --size 4GiB"; --help lists the flags',
    )
    .option('--age <DURATION>', 'how long a change is kept, such as 12h or 7d (initially 24h)')
    .option('--size <SIZE>', 'the size for all partitions together, such as 512M, 4GiB or 10GB (initially 1GiB)')
    .option(
      '--keep-previous <PREFIX>',
      'under this prefix, a Redis collection stays one value up to 1MiB, so that it can be reverted; repeatable; replaces the list',
      (text, before?: string[] | false) => [...(before || []), text],
    )
    .option('--no-keep-previous', 'clear the list of those prefixes')
    .option(
      '--exclude <PREFIX>',
      'record no changes under this prefix; repeatable; replaces the list',
      (text, before?: string[] | false) => [...(before || []), text],
    )
    .option('--no-exclude', 'clear the list of excluded prefixes')
    .addOption(escapesOption())
    .action((state: HistoryFlags['state'], flags: HistoryFlags) =>
      run((context) => runSetHistory(context, { ...command.optsWithGlobals<ChangeFlags>(), ...flags, state }), REPEAT),
    );
}

export function defineQuota(command: Command, run: RunAction): void {
  command
    .description('limit what the keys under a prefix may take; without a prefix, list the quotas and their use')
    .argument('[PREFIX]', 'the keys that begin with it, in every database of the Redis port too')
    .argument('[STATE]', '"off" removes the quota', parseQuotaState)
    .showHelpAfterError(
      'A quota is set as in "kvorum cluster set quota logs/ --size 16GiB --keys 1000"; --help lists the flags',
    )
    .option('--size <SIZE>', 'the limit on their names and values, such as 512M or 16GiB, or "off"')
    .option('--keys <N>', 'the limit on their number, or "off"')
    .action((prefix: string | undefined, state: QuotaFlags['state'], flags: QuotaFlags) =>
      run((context) => runSetQuota(context, { ...command.optsWithGlobals<ChangeFlags>(), ...flags, prefix, state })),
    );
}

export function defineBackupInterval(command: Command, run: RunAction): void {
  command
    .description('warn when two backups in a row are missing; "backup --every" sets this by itself')
    .argument('<INTERVAL>', 'how often a backup is due, such as 1h; "off" ends a retired schedule')
    .action((interval: string) =>
      run((context) => runSetBackupInterval(context, interval, command.optsWithGlobals<ChangeFlags>())),
    );
}

function parseQuotaState(text: string): 'off' {
  if (text === 'off') return text;
  const size = readSize(text) === undefined ? 'SIZE' : text.replace(' ', '');
  const keys = /^\d+$/.test(text) ? text : 'N';
  throw new InvalidArgumentError(
    `Only "off" can follow the prefix. Write a limit as --size ${size} or --keys ${keys}.`,
  );
}
