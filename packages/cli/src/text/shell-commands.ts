/**
 * Hints for commands that belong in a shell, but were given to the client. They repeat no argument, which may be
 * secret.
 */

const PROGRAMS = ['cluster', 'token', 'security', 'server', 'local', 'migrate', 'playground', 'lab', 'simulate'];
/** The commands of `kvorum cluster` whose names the client does not use. */
const CLUSTER_COMMANDS = [
  'quota',
  'quotas',
  'clients',
  'can-stop',
  'scrub',
  'drain',
  'rebalance',
  'purge',
  'recover',
  'finalize',
];
const SETTINGS = ['quota', 'history', 'replication', 'partitions'];
/** What precedes "kvorum" in a pasted line. */
const LAUNCHERS = ['$', 'sudo', 'npx'];

/** Returns the command of `kvorum cluster` that the words begin with, such as "kvorum cluster set quota". @internal */
export function clusterCommandOf([name = '', setting = '']: readonly string[]): string | undefined {
  if (name === 'set' && SETTINGS.includes(setting)) return `kvorum cluster set ${setting}`;
  return CLUSTER_COMMANDS.includes(name) ? `kvorum cluster ${name}` : undefined;
}

/** Says where to run a line that is no command of the client; undefined if `kvorum` does not know it either. */
export function explainShellCommand(
  typed: readonly string[],
  isClientCommand: (name: string) => boolean,
): string | undefined {
  // Advice that is pasted with its quotes is one word.
  const all = typed.join(' ').toLowerCase().split(' ');
  const words = all.slice(all.findIndex((word) => !LAUNCHERS.includes(word)));
  const hasKvorum = words[0] === 'kvorum';
  const command = hasKvorum ? words.slice(1) : words;
  const [name = '', next = ''] = command;
  if (name === 'client' && (hasKvorum || isClientCommand(next))) {
    const flags = next.startsWith('-') ? ' and its flags' : '';
    return `this is the client already, so leave out "${hasKvorum ? 'kvorum client' : 'client'}"${flags}`;
  }
  if (PROGRAMS.includes(name)) {
    const program = (name === 'cluster' ? clusterCommandOf(command.slice(1)) : undefined) ?? `kvorum ${name}`;
    return `it is a program of its own: run "${program}" in a shell`;
  }
  const clusterCommand = clusterCommandOf(command);
  if (clusterCommand !== undefined) return `run "${clusterCommand}" in a shell`;
  if (!hasKvorum) return undefined;
  if (isClientCommand(name)) return 'this is the client already, so leave out "kvorum"';
  return 'run "kvorum" in a shell; "help" lists the commands of the client';
}
