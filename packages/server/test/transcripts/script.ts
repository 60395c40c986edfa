/**
 * The commands of the transcripts of transactions. The first is `start KEY=VALUE...`, which forms a cluster of three
 * nodes and two partitions, and writes the keys. A client exists from its first command on.
 */
import type { Script } from '@kvorum/test-support/core/transcripts';
import { forEachNode } from '@kvorum/test-support/core/transcripts';
import { RecordedCluster } from './recorded-cluster.ts';

const commands: Script<RecordedCluster>['commands'] = {
  /** `read CLIENT KEY...` reads the keys, and waits for their values. */
  read: (cluster, [client = '', ...keys]) => {
    for (const key of keys) cluster.client(client).read(key);
  },
  /** `commit CLIENT KEY=VALUE...` starts to commit the writes, with a check for each key that the client has read. */
  commit: (cluster, [client = '', ...writes]) => cluster.client(client).commit(writes.map(pairOf)),
  /** `until TEXT` lets time pass until a new line of the output contains the text. */
  until: (cluster, words, output) => {
    const { length } = output;
    cluster.until(() => output.slice(length).some((line) => line.includes(words.join(' '))));
  },
  /** `settle` lets time pass until no client waits, and no intent or commit record is left. */
  settle: (cluster) => cluster.until(() => cluster.isSettled),
  /** `kill CLIENT` ends the client and its connections. */
  kill: (cluster, [client = '']) => cluster.client(client).kill(),
  /** `crash NODE...` */
  crash: forEachNode((cluster, id) => cluster.crash(id)),
  /** `status` prints each partition's leader and state. */
  status: (cluster, _words, output) => void output.push(...cluster.statusLines()),
};

export const script: Script<RecordedCluster> = {
  start: (writes, output) => new RecordedCluster(writes.map(pairOf), output),
  commands,
};

function pairOf(write: string): [key: string, value: string] {
  const [key, value] = write.split('=');
  if (value === undefined) throw new Error(`"${write}" is not a write, such as a=1`);
  return [key, value];
}
