/** Replays the transcript of a split. The first command is `start KEY=VALUE...`, which forms a cluster. */
import type { GroupId, NodeId } from '@kvorum/common';
import { decodeCommands } from '@kvorum/common';
import { countsOf, plannedCountsOf } from '@kvorum/common/internal';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import type { Script } from '@kvorum/test-support/core/transcripts';
import { testTranscripts } from '@kvorum/test-support/core/transcripts';
import { b } from '@kvorum/test-support/core/values';
import { afterEach, describe, vi } from 'vitest';
import type { GroupReplica } from '../../../src/core/replication/group-replica.ts';
import type { LoggedCommand } from '../../../src/core/state/batch.ts';
import { decodeBatch } from '../../../src/core/state/batch.ts';
import type { AppliedReply } from '../../../src/core/state/group-state.ts';
import { GroupState } from '../../../src/core/state/group-state.ts';
import { RecordedClient } from '../recorded-client.ts';
import { commandText, resultLines, valueText } from '../step-text.ts';

/** Long enough for the leaders to reach their preferred nodes. */
const WARM_UP_MS = 3000;

/** Records the commands that the leaders apply, and each fact of the split when it first holds. */
class RecordedSplit {
  readonly nodes = MemoryCluster.form(3, { partitions: 1 });
  readonly client: RecordedClient;
  readonly #keys: readonly string[];
  readonly #output: string[];
  readonly #knownFacts: Set<string>;

  constructor(writes: readonly [string, string][], output: string[]) {
    this.#keys = writes.map(([key]) => key);
    this.#output = output;
    this.nodes.run(WARM_UP_MS);
    const { length } = output;
    this.client = new RecordedClient('A', this.nodes, output);
    for (const write of writes) {
      this.client.commit([write]);
      this.nodes.until(() => !this.client.isWaiting);
    }
    output.length = length;
    this.#knownFacts = new Set(this.#facts());
    this.#recordEntries();
  }

  until(text: string): void {
    const { length } = this.#output;
    this.nodes.until(() => {
      const news = this.#facts().filter((fact) => !this.#knownFacts.has(fact));
      for (const fact of news) this.#knownFacts.add(fact);
      this.#output.push(...news);
      return this.#output.slice(length).some((line) => line.includes(text));
    });
  }

  statusLines(): string[] {
    return this.#replicas()
      .filter(([, { serves }]) => serves)
      .map(([node, { group, applied }]) => {
        const found = this.#keys.map((key) => [key, applied.query({ type: 'get', key: b(key) }).found] as const);
        const values = found.filter(([, value]) => value !== undefined).map(([key, value]) => valueText(key, value));
        return `partition ${group} is led by n${node}, and has ${values.join(', ')}`;
      })
      .sort();
  }

  #replicas(): [NodeId, GroupReplica][] {
    const groups: GroupId[] = this.nodes.layout.groups.slice(1).map(({ id }) => id);
    return this.nodes.ids
      .flatMap((node) => groups.map((group) => [node, this.nodes.server(node).node.group(group)]))
      .filter(([, replica]) => replica !== undefined);
  }

  #facts(): string[] {
    const { layout } = this.nodes;
    const planned = plannedCountsOf(layout);
    const counts = `the layout has the counts [${countsOf(layout).join(' ')}]`;
    const goal = planned === undefined ? '' : `, and plans [${planned.join(' ')}]`;
    const isFinished = layout.formerCounts !== undefined && layout.goal?.partitions === undefined;
    return [
      counts + goal,
      ...this.#replicas().flatMap(([node, replica]) => this.#factsOf(node, replica)),
      ...(isFinished ? ['the layout has no split in its goal'] : []),
    ];
  }

  #factsOf(node: NodeId, { group, applied, serves, log }: GroupReplica): string[] {
    const { number, startIndex } = log.configuration;
    const hasShadows = this.nodes.server(node).stateStorage.shadowNote(group) !== undefined;
    const facts = [
      hasShadows && `n${node} has shadows of partition ${group}`,
      applied.splits > 0 && number === 0 && !hasShadows && `n${node} has stored the cut of partition ${group}`,
      number > 0 && `n${node} starts partition ${group} in configuration ${number}, at log position ${startIndex}`,
      serves && `n${node} leads partition ${group}`,
    ];
    return facts.filter((fact) => fact !== false);
  }

  #recordEntries(): void {
    const { apply } = GroupState.prototype;
    const record = (state: GroupState, payload: Uint8Array, replies: AppliedReply[]): void => {
      const [node, replica] = this.#replicas().find(([, each]) => each.applied.coordination === state.machine) ?? [];
      if (replica?.serves !== true) return;
      const heading = `n${node} applies in partition ${state.group}:`;
      for (const [place, logged] of decodeBatch(payload).commands.entries())
        this.#output.push(...linesOf(heading, logged, replies[place]));
    };
    vi.spyOn(GroupState.prototype, 'apply').mockImplementation(function (this: GroupState, index, payload, batch) {
      const replies = apply.call(this, index, payload, batch);
      record(this, payload, replies);
      return replies;
    });
  }
}

function linesOf(heading: string, logged: LoggedCommand, reply: AppliedReply): string[] {
  if (logged.type === 'cut') {
    const members = logged.members.map((each) => `[${each.map((node) => `n${node}`).join(' ')}]`);
    return [`${heading} cut counts=[${logged.counts.join(' ')}] members=${members.join(' ')}`];
  }
  if (logged.type !== 'execute') return [`${heading} ${logged.type}`];
  return decodeCommands(logged.commands).flatMap(({ command }, place) => [
    `${heading} ${commandText(command)} splits=${logged.splits ?? 0}`,
    ...resultLines(command, reply.results[place]).map((line) => `  ${line}`),
  ]);
}

const pairsOf = (writes: readonly string[]) => writes.map((write) => write.split('=') as [string, string]);

const script: Script<RecordedSplit> = {
  start: (writes, output) => new RecordedSplit(pairsOf(writes), output),
  commands: {
    /** `split COUNT` asks for that many partitions. */
    split: ({ nodes }, [count]) =>
      void nodes.send(1, { type: 'change', change: { type: 'partitions', count: Number(count) }, dryRun: false }),
    /** `commit KEY=VALUE...` has client A start to commit the writes. */
    commit: ({ client }, writes) => client.commit(pairsOf(writes)),
    /** `until TEXT` lets time pass until a new line of the output contains the text. */
    until: (split, words) => split.until(words.join(' ')),
    /** `status` prints each partition's leader and keys. */
    status: (split, _words, output) => void output.push(...split.statusLines()),
  },
};

afterEach(() => void vi.restoreAllMocks());

describe('transcripts of splits', () => testTranscripts(new URL('.', import.meta.url), script));
