/** The command `kvorum-maelstrom`. It runs a node program by name, or the workbench. */
import { readFileSync } from 'node:fs';
import { runOnStdio } from './node/stdio.ts';
import { loadProgram, programs } from './programs/index.ts';

export async function main([command, ...args]: readonly string[]): Promise<void> {
  if (command === 'test') {
    const { test } = await import('./workbench/cli.ts');
    const status = await test(args);
    // Exit once the output is flushed, without waiting for timers or handles that the run has left.
    process.stdout.write('', () => process.exit(status));
  } else if (command === '--version' || command === '-V') {
    const manifest = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
      version: string;
    };
    process.stdout.write(`${manifest.version}\n`);
  } else if (command === undefined || ['help', '--help', '-h'].includes(command) || args.includes('--help')) {
    process.stdout.write(help());
    process.exitCode = command === undefined ? 1 : 0;
  } else {
    try {
      runOnStdio(await loadProgram(command, args));
    } catch (error) {
      process.stderr.write(`kvorum-maelstrom: ${(error as Error).message}\n`);
      process.exitCode = 1;
    }
  }
}

function help(): string {
  const lines = Object.entries(programs).map(([name, { summary, flags = {} }]) => {
    const more = Object.entries(flags).map(
      ([flag, { summary: what, default: usual }]) =>
        `\n      --${flag} N${' '.repeat(14 - flag.length)}${what} (${usual})`,
    );
    return `  ${name.padEnd(24)}${summary}${more.join('')}`;
  });
  return `Usage: kvorum-maelstrom PROGRAM [FLAGS...]
       kvorum-maelstrom test -w WORKLOAD [FLAGS...]

Node programs for Maelstrom workloads, which communicate over standard input and output:
${lines.join('\n')}

The workbench runs nodes, a network, clients and a checker, without a JVM:
  kvorum-maelstrom test -w broadcast --node-count 5 --time-limit 10 --rate 50 --nemesis partition --nemesis-interval 2
  kvorum-maelstrom test --help

With Maelstrom itself: maelstrom test -w broadcast --bin packages/maelstrom/bin/broadcast.js ...
`;
}
