/**
 * Runs the script in a transcript. A line that starts with ">" is a command, and one that starts with "#" is a comment.
 * Every other line is recorded output, which a run replaces.
 *
 * The first command is `start`. `quietly COMMAND` hides the output of a command. A `Script` defines the others. After a
 * change of a protocol, regenerate the transcripts with `npx vitest run transcripts --update`, and review the diff.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { NodeId } from '@kvorum/common';
import { expect, it } from 'vitest';

export type Command<Cluster> = (cluster: Cluster, words: readonly string[], output: string[]) => void;

export interface Script<Cluster> {
  /** Creates a cluster that appends what it records to `output`. */
  start(words: readonly string[], output: string[]): Cluster;
  readonly commands: Readonly<Record<string, Command<Cluster>>>;
}

/** The start of the line that a command prints if it fails or breaks an invariant. */
const FAILURE = 'FAILED:';

/** Defines a test for each transcript in the folder, which compares its output with the recorded one. */
export function testTranscripts<Cluster>(folder: URL, script: Script<Cluster>): void {
  const files = readdirSync(folder).filter((file) => file.endsWith('.txt'));
  it.each(files)('%s is what the code does', async (file) => {
    const path = fileURLToPath(new URL(file, folder));
    const replayed = replay(readFileSync(path, 'utf8'), script);
    await expect(replayed).toMatchFileSnapshot(path);
    // An update must not turn a failure into the expected output.
    expect(replayed.split('\n').filter((line) => line.startsWith(FAILURE))).toEqual([]);
  });
}

/** Returns the transcript with the output that its commands produce now. */
export function replay<Cluster>(transcript: string, script: Script<Cluster>): string {
  const output: string[] = [];
  let cluster: Cluster | undefined;
  for (const line of transcript.split('\n')) {
    const isCommand = line.startsWith('>');
    if (isCommand || line.startsWith('#') || line === '') output.push(line);
    if (!isCommand) continue;
    const words = line.slice(1).trim().split(/ +/);
    try {
      if (cluster !== undefined) execute(script, cluster, words, output);
      else if (words[0] === 'start') cluster = script.start(words.slice(1), output);
      else throw new Error('the first command must be "start"');
    } catch (error) {
      // The comparison then shows the error below the steps that led to it.
      output.push(`${FAILURE} ${String(error)}`);
    }
  }
  return output.join('\n');
}

function execute<Cluster>(
  script: Script<Cluster>,
  cluster: Cluster,
  [name = '', ...words]: readonly string[],
  output: string[],
): void {
  if (name === 'quietly') {
    const { length } = output;
    execute(script, cluster, words, output);
    output.length = length;
    return;
  }
  const command = script.commands[name];
  if (command === undefined) throw new Error(`"${name}" is not one of ${Object.keys(script.commands).join(', ')}`);
  command(cluster, words, output);
}

export function forEachNode<Cluster>(action: (cluster: Cluster, id: NodeId) => void): Command<Cluster> {
  return (cluster, nodes) => {
    if (nodes.length === 0) throw new Error('the command needs a node, such as n1');
    for (const node of nodes) action(cluster, idOf(node));
  };
}

export function idOf(name = ''): NodeId {
  if (!/^n\d+$/.test(name)) throw new Error(`"${name}" is not a node, such as n1`);
  return Number(name.slice(1));
}
