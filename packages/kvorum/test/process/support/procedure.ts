/**
 * The commands in the `sh` blocks of one section of the manual, which a test runs in their order.
 *
 * State: the commands that have not run yet, and the real values of the page's example hosts, paths and times.
 */
import type { ChildProcess } from 'node:child_process';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Cluster } from '@kvorum/test-support/servers/cluster';
import type { Ended } from '@kvorum/test-support/servers/release';
import { outputOf } from '@kvorum/test-support/servers/release';

const PROGRAM = fileURLToPath(new URL('../../../bin/kvorum.js', import.meta.url));
/** An absolute path, an address, a URL or an interface. Such an example must never reach a real command. */
const OUTSIDE_THE_TEST = /^\/|:\d+$|:\/\/|^0\.0\.0\.0$/;

/** The commands of each section that has any, by its heading. */
export function commandsByHeading(page: string): Map<string, string[]> {
  const sections = new Map<string, string[]>();
  for (const section of page.split(/^#+ /m)) {
    const blocks = [...section.matchAll(/```sh\n(.*?)\n *```/gs)];
    const commands = blocks.flatMap(([, code = '']) => code.split('\n').map((line) => line.trim()));
    if (commands.length > 0) sections.set(section.slice(0, section.indexOf('\n')), commands);
  }
  return sections;
}

export class Procedure {
  readonly remaining: string[];
  readonly #values = new Map<string, string>();

  constructor(commands: readonly string[]) {
    this.remaining = [...commands];
  }

  /** Gives words of the page their real values. */
  define(values: Record<string, string>): void {
    for (const [word, value] of Object.entries(values)) this.#values.set(word, value);
  }

  /** Takes the next command, for a caller that starts it by other means. */
  nextWords(): string[] {
    const command = this.remaining.shift();
    if (command === undefined) throw new Error('the section has no further command');
    return command.split(/ +/).map((word) => {
      const value = this.#values.get(word);
      if (value === undefined && OUTSIDE_THE_TEST.test(word)) throw new Error(`define ${word} in "${command}"`);
      return value ?? word;
    });
  }

  /** Starts the next command as an admin of the cluster. The flags are those that the page's prose adds. */
  start({ bench, security }: Cluster, ...flags: string[]): { child: ChildProcess; ended: Promise<Ended> } {
    const [name = '', ...words] = this.nextWords();
    const [file = '', ...args] = name === 'kvorum' ? [process.execPath, PROGRAM, ...words] : [name, ...words];
    const env = {
      ...process.env,
      KVORUM_CA_FILE: security.file('ca.crt'),
      KVORUM_TOKEN_FILE: security.file('admin.token'),
    };
    let onEnd: (ended: Ended) => void;
    const ended = new Promise<Ended>((resolve) => (onEnd = resolve));
    const child = execFile(file, [...args, ...flags], { cwd: bench.directory('.'), env }, (error, stdout, stderr) =>
      onEnd({ status: error === null ? 0 : error.code, output: stdout + stderr }),
    );
    child.stdin?.end();
    bench.atEnd(() => void child.kill('SIGKILL'));
    return { child, ended };
  }

  /** Runs the next command, which must succeed, and returns its output. */
  run(cluster: Cluster, ...flags: string[]): Promise<string> {
    return outputOf(this.start(cluster, ...flags).ended);
  }
}
