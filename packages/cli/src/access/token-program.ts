/**
 * The program `kvorum token`: its commands, flags and help.
 */
import type { Command } from 'commander';
import { Option } from 'commander';
import { roles } from '@kvorum/common';
import type { RunAction } from '../admin-program.ts';
import { runAdminProgram } from '../admin-program.ts';
import { parsePath } from '../security-flags.ts';
import { shellWord } from '../words.ts';
import { parseExpiry } from './expiry.ts';
import type { CreateFlags } from './token-commands.ts';
import { createToken, listTokens, revokeToken } from './token-commands.ts';

const moreHelp = `
Every command needs the role admin. If the admin token is lost, use --security-dir with the folder of any host.

Roles:
  monitor  sees the status of the cluster, /status and /metrics
  reader   also reads and scans keys; without --prefix, also takes backups
  writer   also writes keys; without --prefix, also restores backups
  admin    also changes the cluster and manages tokens

Exit status: 0 success; 1 usage error, or the request is refused; 2 no server or no majority answers; 3 there is no such token;
4 the outcome is unknown; 5 access denied.

Examples:
  export KVORUM_CA_FILE=certs/ca.crt KVORUM_TOKEN_FILE=certs/admin.token
  kvorum token create shop --role writer --prefix shop/ --expires 90d --output shop.token
  kvorum token list
  kvorum token revoke shop
`;

export function tokenMain(argv: readonly string[]): Promise<number> {
  const description = 'Manages the access tokens of a secured Kvorum cluster.';
  return runAdminProgram({ name: 'kvorum token', description, moreHelp, addCommands }, argv);
}

function addCommands(program: Command, run: RunAction): void {
  program
    .command('create')
    .description('create a token and print it; it cannot be shown again')
    .argument('<NAME>', 'a unique name of letters, digits, dots, underscores and hyphens')
    .addOption(new Option('--role <ROLE>', 'the rights of the token').choices(roles).makeOptionMandatory())
    .option(
      '--prefix <PREFIX>',
      'limit a reader or writer to keys with this prefix; repeatable; \\xHH is a byte (default: all keys)',
      (text, before: Uint8Array[] = []) => [...before, shellWord(text).bytes],
    )
    .option(
      '--expires <WHEN>',
      'a duration such as 12h or 90d, or a date such as 2030-01-31 (default: never)',
      (text) => parseExpiry(text, Date.now()),
    )
    .option(
      '-o, --output <FILE>',
      'write the token to a new file that only you can read, instead of printing it',
      parsePath,
    )
    .action((name: string, flags: CreateFlags) =>
      run(
        (context) => createToken(context, name, flags),
        `The token may exist without a usable secret: run "kvorum token revoke ${name}", and create it again.`,
      ),
    );
  program
    .command('list')
    .description('show the name, role, prefixes and expiry of each token')
    .action(() => run(listTokens));
  program
    .command('revoke')
    .description('delete a token, and close the connections that use it')
    .argument('<NAME>', 'the name of the token')
    .action((name: string) =>
      run((context) => revokeToken(context, name), '"kvorum token list" shows whether the token still exists.'),
    );
}
