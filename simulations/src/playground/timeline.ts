/**
 * A recorded run that can be viewed at any instant. The world runs ahead of the viewer, so every message in flight has
 * its fate, and going back in time needs no replay.
 *
 * State: the world, what was recorded of it, and the analysis of that. Invariant: recording only watches, so it changes
 * no run.
 */
import type { Recording } from '@kvorum/report';
import type { Origin } from '../report/operation-traces.ts';
import { recordRun } from '../report/record-run.ts';
import { Recorder } from '../report/recorder.ts';
import { Run } from '../run/run.ts';
import { isClient } from '../world/process-name.ts';
import { ClusterStates, partitionOf } from './cluster-states.ts';
import type { Endpoint, Frame, Line, Message, Verdict } from './frame.ts';
import { messageLines, messageOf, operationLines, protocolLines } from './narration.ts';
import { callAt, clientName, viewAt } from './operations.ts';
import type { Key, Plan } from './plan.ts';
import { ANY_NODE, DELAY_MS_MAX } from './plan.ts';
import { Player, shapeOf } from './player.ts';
import type { Finding } from './proof.ts';
import { firstFinding } from './proof.ts';

/** The world's least lead over the viewer. It exceeds the longest delay that a plan can give a link. */
const AHEAD_MS_MIN = DELAY_MS_MAX + 100;
const EVENTS_SHOWN = 40;
const OPERATIONS_SHOWN = 6;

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
  readonly #states: ClusterStates;
  #analysis: Analysis | undefined;

  constructor(plan: Plan, run = new Run({ ...shapeOf(plan), run: () => undefined }, { seed: plan.seed, seconds: 0 })) {
    const { world } = run;
    this.plan = plan;
    this.run = run;
    this.#recorder = new Recorder(plan.nodes, plan.protocol);
    const watch = recordRun(this.#recorder, world, run.nemesis);
    this.#states = new ClusterStates(run, plan);
    const onTraced = (): void => this.#states.noteTrace();
    const onFault = (): void => this.#states.noteFaults(this.player);
    world.network.watch(onTraced);
    world.watch({
      onNote: onTraced,
      onUp: (process) => {
        onFault();
        this.#states.noteStart(process);
      },
      onDown: onFault,
      onTurn: (process) => this.#states.noteTurn(process),
    });
    this.player = new Player(run, plan, watch, onFault);
  }

  /** What has happened so far, for the report page. */
  get recording(): Recording {
    return this.#record(this.player.operations.origins);
  }

  #record(origins?: readonly Origin[]): Recording {
    const { name: scenario, summary, seed, protocol, nodes } = { ...shapeOf(this.plan), ...this.plan };
    const simulatedUs = this.run.world.schedule.nowUs;
    const calls = this.player.operations.all.map((each) => callAt(each, simulatedUs));
    const facts = { scenario, summary, seed, commit: '', options: { protocol, nodes }, replay: '', verdicts: [] };
    return this.#recorder.finish({ ...facts, simulatedUs, calls }, origins);
  }

  frameAt(atMs: number, key: Key): Frame {
    const atUs = atMs * 1000;
    const group = partitionOf(key, this.plan.partitions);
    this.#runAheadOf(atMs);
    if (this.#analysis?.group !== group) this.#analysis = this.#analyse(group);
    const { finding, lines } = this.#analysis;
    const operations = this.player.operations.all.filter(({ pending }) => pending.invokedAt <= atUs);
    return {
      atMs,
      ...this.#states.at(atUs, group),
      clients: [...new Set(operations.map(({ request }) => request.via))],
      messages: this.#messagesInFlight(this.#analysis, atUs),
      events: latest(
        lines.filter((line) => line.atMs <= atMs),
        EVENTS_SHOWN,
      ),
      operations: latest(operations, OPERATIONS_SHOWN).map((each) => viewAt(each, atUs)),
      verdict: verdictAt(atUs, finding, operations.length),
      ...eventTimesAround(atMs, lines),
    };
  }

  #runAheadOf(atMs: number): void {
    if (this.run.world.nowMs >= atMs + AHEAD_MS_MIN) return;
    this.player.runTo(atMs + 2 * AHEAD_MS_MIN);
    this.#analysis = undefined;
  }

  #messagesInFlight({ recording, group }: Analysis, atUs: number): Message[] {
    const messages: Message[] = [];
    for (const [id, message] of recording.messages.entries()) {
      const isInFlight = message.sentUs <= atUs && atUs < message.arrivedUs;
      if (isInFlight) messages.push(messageOf(message, id, group, (process) => this.#endpointOf(process)));
    }
    return messages;
  }

  #analyse(group: number): Analysis {
    const { player } = this;
    const recording = this.#record();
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
}

/** The last `count` items, newest first. */
function latest<Item>(items: readonly Item[], count: number): Item[] {
  return items.slice(-count).reverse();
}

/** The verdict shows a finding only from the instant at which the checker made it. */
function verdictAt(atUs: number, finding: Finding | undefined, operations: number): Verdict {
  if (finding === undefined || atUs < finding.atUs) return { type: 'linearizable', operations, proof: [] };
  return { type: finding.type, operations, proof: finding.proof.map((each) => viewAt(each, finding.atUs)) };
}

function eventTimesAround(atMs: number, lines: Analysis['lines']): Pick<Frame, 'previousMs' | 'nextMs' | 'electionMs'> {
  const timeOf = (line: Line | undefined): number | undefined => line && Math.ceil(line.atMs);
  return {
    previousMs: timeOf(lines.findLast((line) => Math.ceil(line.atMs) < atMs)),
    nextMs: timeOf(lines.find((line) => line.atMs > atMs)),
    electionMs: timeOf(lines.find((line) => line.isElection === true && line.atMs > atMs)),
  };
}
