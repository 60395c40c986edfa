/**
 * A recorded run that can be viewed at any instant. The world runs ahead of the viewer, so every message in flight has
 * its fate, and going back in time needs no replay.
 *
 * State: the world, what was recorded of it, and the analysis of that. Invariant: recording only watches, so it changes
 * no run.
 */
import { encodeUtf8, groupOfHash, keyHash } from '@kvorum/common';
import type { Recording } from '@kvorum/report';
import { recordRun } from '../report/record-run.ts';
import { Recorder } from '../report/recorder.ts';
import { Run } from '../run/run.ts';
import { isClient } from '../world/process-name.ts';
import { Ballots } from './ballots.ts';
import type { Endpoint, Frame, Line, LinkState, NodeState, Ring } from './frame.ts';
import { messageLines, messageOf, operationLines, protocolLines } from './narration.ts';
import { callAt, clientName, viewAt } from './operations.ts';
import type { Key, Plan } from './plan.ts';
import { ANY_NODE, DELAY_MS_MAX, KEYS } from './plan.ts';
import { Player, shapeOf } from './player.ts';
import type { Finding } from './proof.ts';
import { firstFinding } from './proof.ts';
import type { ReplicaState } from './replica-state.ts';
import { NO_REPLICA, replicaState, signatureOf, suspectsOf } from './replica-state.ts';

const AHEAD_MS_MIN = DELAY_MS_MAX + 100;
const EVENTS_SHOWN = 40;
const OPERATIONS_SHOWN = 6;

/** The values that something has had. */
class Changes<Value> {
  readonly #times: number[] = [];
  readonly #values: Value[] = [];

  add(atUs: number, value: Value): void {
    this.#times.push(atUs);
    this.#values.push(value);
  }

  at(atUs: number): Value | undefined {
    return this.#values[this.#times.findLastIndex((time) => time <= atUs)];
  }
}

interface Analysis {
  readonly group: number;
  readonly recording: Recording;
  readonly finding: Finding | undefined;
  readonly lines: readonly (Line & { readonly isElection?: boolean })[];
}

export class Timeline {
  readonly plan: Plan;
  readonly run: Run;
  readonly player: Player;
  readonly #recorder: Recorder;
  readonly #hashes = new Changes<string>();
  readonly #rings = new Changes<Ring>();
  readonly #faults = new Changes<{ readonly links: LinkState[]; readonly statuses: NodeState['status'][] }>();
  /** By process and group. */
  readonly #replicas: { signature: string; readonly states: Changes<ReplicaState> }[][];
  /** The ballots of each group. `leading` is the ballot of its newest leader. */
  readonly #groups: { readonly ballots: Ballots; readonly leading: Changes<string> }[];
  /** The peers that each process suspects, over time. */
  readonly #suspects: Changes<readonly number[]>[];
  #epoch = -1;
  #analysis: Analysis | undefined;

  constructor(plan: Plan, run = new Run({ ...shapeOf(plan), run: () => undefined }, { seed: plan.seed, seconds: 0 })) {
    const { world } = run;
    this.plan = plan;
    this.run = run;
    this.#recorder = new Recorder(world.processes.length, plan.protocol);
    recordRun(this.#recorder, world, run.nemesis);
    this.#replicas = world.processes.map(() =>
      Array.from({ length: plan.partitions }, () => ({ signature: '', states: new Changes() })),
    );
    this.#groups = Array.from({ length: plan.partitions }, () => ({ ballots: new Ballots(), leading: new Changes() }));
    this.#suspects = world.processes.map(() => new Changes());
    const onTraced = (): void => this.#hashes.add(world.schedule.nowUs, world.trace.hash);
    const onFault = (): void => this.#noteFaults();
    world.network.watch(onTraced);
    world.watch({
      onNote: onTraced,
      onUp: (process) => this.#noteStart(process),
      onDown: onFault,
      onTurn: (process) => this.#noteReplicas(process),
    });
    this.player = new Player(run, plan, onFault);
  }

  /** What has happened so far, for the report page. */
  get recording(): Recording {
    const { name: scenario, summary, seed, protocol, nodes } = { ...shapeOf(this.plan), ...this.plan };
    const simulatedUs = this.run.world.schedule.nowUs;
    const calls = this.player.operations.all.map((each) => callAt(each, simulatedUs));
    const facts = { scenario, summary, seed, commit: '', options: { protocol, nodes }, replay: '', verdicts: [] };
    return this.#recorder.finish({ ...facts, simulatedUs, calls });
  }

  frameAt(atMs: number, key: Key): Frame {
    const atUs = atMs * 1000;
    if (this.run.world.nowMs < atMs + AHEAD_MS_MIN) {
      this.player.runTo(atMs + 2 * AHEAD_MS_MIN);
      this.#analysis = undefined;
    }
    const group = groupOfHash(hashOf(key), this.plan.partitions);
    if (this.#analysis?.group !== group) this.#analysis = this.#analyse(group);
    const { recording, finding, lines } = this.#analysis;
    const { links = [], statuses = [] } = this.#faults.at(atUs) ?? {};
    const operations = this.player.operations.all.filter(({ pending }) => pending.invokedAt <= atUs);
    const found = finding !== undefined && finding.atUs <= atUs ? finding : undefined;
    const isInFlight = ({ sentUs, arrivedUs }: Recording['messages'][number]): boolean =>
      sentUs <= atUs && atUs < arrivedUs;
    const messages = [];
    for (const [id, message] of recording.messages.entries())
      if (isInFlight(message)) messages.push(messageOf(message, id, group, (process) => this.#endpointOf(process)));
    const leading = this.#groups[group - 1]?.leading.at(atUs);
    const timeOf = (line: Line | undefined): number | undefined => line && Math.ceil(line.atMs);
    return {
      atMs,
      traceHash: this.#hashes.at(atUs) ?? '',
      ring: this.#rings.at(atUs),
      nodes: statuses.map((status, process) => {
        const state = this.#replicas[process]?.[group - 1]?.states.at(atUs) ?? NO_REPLICA;
        const isDeposed = status !== 'down' && state.role === 'leader' && state.ballot !== leading;
        const suspects = (status !== 'down' && this.#suspects[process]?.at(atUs)) || [];
        return { node: process + 1, status, ...state, isDeposed, suspects };
      }),
      links,
      clients: [...new Set(operations.map(({ request }) => request.via))],
      messages,
      events: lines
        .filter((line) => line.atMs <= atMs)
        .slice(-EVENTS_SHOWN)
        .reverse(),
      operations: operations
        .slice(-OPERATIONS_SHOWN)
        .map((each) => viewAt(each, atUs))
        .reverse(),
      verdict: {
        type: found?.type ?? 'linearizable',
        operations: operations.length,
        proof: found?.proof.map((each) => viewAt(each, found.atUs)) ?? [],
      },
      previousMs: timeOf(lines.findLast((line) => Math.ceil(line.atMs) < atMs)),
      nextMs: timeOf(lines.find((line) => line.atMs > atMs)),
      electionMs: timeOf(lines.find((line) => line.isElection === true && line.atMs > atMs)),
    };
  }

  #analyse(group: number): Analysis {
    const { recording, player } = this;
    const finding = firstFinding(player.operations.all);
    const lines: Line[] = [
      ...player.lines,
      ...player.operations.all.flatMap(operationLines),
      ...protocolLines(recording, group),
      ...messageLines(recording, group, (process) => this.#endpointOf(process)),
    ];
    if (finding?.type === 'violation')
      lines.push({ atMs: finding.atUs / 1000, kind: 'violation', text: 'The history is no longer linearizable.' });
    return { group, recording, finding, lines: lines.sort((a, b) => a.atMs - b.atMs) };
  }

  #endpointOf(process: number): Endpoint {
    if (!isClient(process)) return { isClient: false, number: process + 1, name: `n${process + 1}` };
    const [via] = [...this.player.operations.clients].find(([, client]) => client.process === process) ?? [];
    return { isClient: true, number: via ?? ANY_NODE, name: via === undefined ? 'operator' : clientName(via) };
  }

  #noteFaults(): void {
    const { world } = this.run;
    const { nodes, paused, links } = this.player;
    const statuses = nodes.map((node) =>
      world.node(node - 1) === undefined ? 'down' : paused.has(node) ? 'paused' : 'up',
    );
    this.#faults.add(world.schedule.nowUs, { links, statuses });
  }

  /** Until its first turn, the node has only the log of its disk. */
  #noteStart(process: number): void {
    const { nowUs } = this.run.world.schedule;
    this.#noteFaults();
    this.#suspects[process]?.add(nowUs, []);
    for (const replica of this.#replicas[process] ?? []) {
      replica.signature = '';
      replica.states.add(nowUs, { ...NO_REPLICA, ...replica.states.at(nowUs), role: 'starting' });
    }
  }

  #noteReplicas(process: number): void {
    const { world } = this.run;
    const node = world.node(process);
    if (node === undefined) return;
    const { nowUs } = world.schedule;
    this.#groups.forEach(({ ballots, leading }, index) => {
      const replica = this.#replicas[process]?.[index];
      const signature = signatureOf(this.run, process, index + 1);
      if (replica === undefined || signature === replica.signature) return;
      replica.signature = signature;
      replica.states.add(nowUs, replicaState(this.run, process, index + 1, ballots));
      if (ballots.leading !== leading.at(nowUs)) leading.add(nowUs, ballots.leading);
    });
    const suspects = suspectsOf(this.run, process);
    if (suspects.join() !== this.#suspects[process]?.at(nowUs)?.join()) this.#suspects[process]?.add(nowUs, suspects);
    const { layout } = node;
    if (layout === undefined || layout.epoch <= this.#epoch) return;
    this.#epoch = layout.epoch;
    this.#rings.add(nowUs, {
      partitions: layout.groups.slice(1).map(({ members }) => members),
      keys: KEYS.map((key) => ({
        key,
        position: hashOf(key) / 2 ** 32,
        partition: groupOfHash(hashOf(key), this.plan.partitions),
      })),
    });
  }
}

function hashOf(key: Key): number {
  return keyHash({ routing: 'tag' }, encodeUtf8(key));
}
