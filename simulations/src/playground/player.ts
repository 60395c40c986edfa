/**
 * Plays a plan in a simulated world.
 *
 * State: the next action, and the faults that are in force. Invariant: the run depends on the plan alone, not on the
 * steps in which `runTo` advances it.
 */
import type { RunWatch } from '../report/record-run.ts';
import type { Run, Scenario } from '../run/run.ts';
import { calmNetwork } from '../world/network.ts';
import type { Line, LinkState } from './frame.ts';
import { Membership } from './membership.ts';
import { Operations } from './operations.ts';
import type { Action, Intervention, Plan } from './plan.ts';
import { CONNECT_MS, END_MS, HOP_MS, isRequest, SPARES } from './plan.ts';

/** Commits are so short that a latency is almost exactly a whole number of message delays. */
const COMMIT_US = 50;
/** The time between the starts of two founders. */
const STAGGER_US = 30_000;

export function shapeOf({ protocol, nodes, partitions }: Plan): Omit<Scenario, 'run'> {
  const replication = partitions === 1 ? nodes : 3;
  const times = { seconds: END_MS / 1000, turnUsMax: 0, commitUs: [COMMIT_US, COMMIT_US] } as const;
  return {
    name: 'playground',
    summary: 'a run from the playground',
    protocol,
    nodes,
    spares: SPARES,
    partitions,
    replication,
    ...times,
  };
}

export class Player {
  readonly operations: Operations;
  /** What the interventions did. */
  readonly lines: Line[] = [];
  readonly paused = new Set<number>();
  readonly #run: Run;
  readonly #plan: Plan;
  readonly #membership: Membership;
  readonly #onActed: () => void;
  readonly #watch: RunWatch;
  /** The extra delays in milliseconds, by sender and receiver. */
  readonly #delays = new Map<string, number>();
  #next = 0;

  constructor(run: Run, plan: Plan, watch: RunWatch, onActed: () => void) {
    const { world } = run;
    this.#run = run;
    this.#plan = plan;
    this.#watch = watch;
    this.#onActed = onActed;
    this.operations = new Operations(world);
    this.#membership = new Membership(run, (reason) => this.#tell(`The cluster refuses the change: ${reason}.`));
    world.network.faults = { ...calmNetwork, delayUs: [HOP_MS * 1000, HOP_MS * 1000] };
    for (const node of this.nodes) world.schedule.after((node - 1) * STAGGER_US, () => world.start(node - 1));
    for (const via of plan.connected ?? [])
      if (via <= plan.nodes) world.schedule.after(CONNECT_MS * 1000, () => this.operations.connect(via));
  }

  /** The founders, and the nodes that were added. */
  get nodes(): number[] {
    return Array.from({ length: this.#plan.nodes + this.#membership.started }, (_, index) => index + 1);
  }

  get links(): LinkState[] {
    const { network } = this.#run.world;
    const stateOf = (from: number, to: number): LinkState => ({
      from,
      to,
      isCut: network.isCut(from - 1, to - 1),
      delayMs: this.#delays.get(`${from} ${to}`) ?? 0,
    });
    return this.nodes
      .flatMap((from) => this.nodes.map((to) => stateOf(from, to)))
      .filter(({ isCut, delayMs }) => isCut || delayMs > 0);
  }

  runTo(atMs: number): void {
    const { schedule } = this.#run.world;
    for (let action; (action = this.#plan.actions[this.#next]) !== undefined && action.atMs <= atMs; this.#next += 1) {
      schedule.runTo(action.atMs * 1000);
      const obstacle = this.#obstacleTo(action);
      if (obstacle !== undefined) this.#tell(`The ${action.type} has no effect: ${obstacle}.`);
      else if (isRequest(action)) this.operations.send(action);
      else {
        const isFault = this.#isFault(action);
        const text = this.#intervene(action);
        this.#tell(text);
        if (isFault) this.#recordFault(action, text);
        this.#watch.look();
      }
      this.#onActed();
    }
    schedule.runTo(atMs * 1000);
  }

  #tell(text: string): void {
    this.lines.push({ atMs: this.#run.world.nowMs, kind: 'action', text });
  }

  /** Whether the intervention, which has not been performed yet, harms the cluster. */
  #isFault(action: Intervention): boolean {
    if (action.type === 'restart') return this.#run.world.node(action.node - 1) !== undefined;
    if (action.type === 'pause') return !this.paused.has(action.node);
    if (action.type === 'delay') return action.ms > 0;
    return ['kill', 'isolate', 'cut', 'cut-one-way'].includes(action.type);
  }

  /** Counts the fault for the report, which finds the bands of crashes and cuts itself. */
  #recordFault(action: Intervention, text: string): void {
    this.#watch.inflicted(text);
    if (action.type === 'pause') {
      const { node } = action;
      this.#watch.begin('pause', [node - 1], `n${node} is paused`, () => this.paused.has(node));
    } else if (action.type === 'delay') {
      const { node, other, ms } = action;
      const lasts = (): boolean => this.#delays.get(`${node} ${other}`) === ms;
      this.#watch.begin('network', [node - 1, other - 1], `link delayed by ${ms} ms: n${node} – n${other}`, lasts);
    }
  }

  #obstacleTo(action: Action): string | undefined {
    const { node = 0, other = 0, via = 0 } = action as { node?: number; other?: number; via?: number };
    const highest = Math.max(node, other, via);
    if (highest > this.nodes.length) return `there is no n${highest}`;
    if (other > 0 && other === node) return 'a link needs two nodes';
    if (action.type === 'add' || action.type === 'replace') return this.#membership.obstacle;
    if (action.type === 'resume' && !this.paused.has(node)) return `n${node} is not paused`;
    const needsProcess = action.type === 'kill' || action.type === 'pause';
    return needsProcess && this.#run.world.node(node - 1) === undefined ? `n${node} is down` : undefined;
  }

  /** Performs the intervention, and returns a sentence that describes it. */
  #intervene(action: Intervention): string {
    const { world } = this.#run;
    const { node = 0, other = 0 } = action as { node?: number; other?: number };
    const link = `The link between n${node} and n${other}`;
    switch (action.type) {
      case 'kill':
      case 'restart':
        this.paused.delete(node);
        world.kill(node - 1);
        if (action.type === 'kill') return `n${node} is killed. It loses what is not on its disk.`;
        world.start(node - 1);
        return `n${node} restarts from its disk.`;
      case 'pause':
        this.paused.add(node);
        world.pause(node - 1);
        return `n${node} is paused, as by a long garbage collection. Its messages and timers wait.`;
      case 'resume':
        this.paused.delete(node);
        world.resume(node - 1);
        return `n${node} resumes, with the state that it had before the pause.`;
      case 'isolate':
        for (const peer of world.processes) if (peer !== node - 1) world.network.cut(node - 1, peer);
        return `n${node} is cut off from all other nodes.`;
      case 'cut':
        world.network.cut(node - 1, other - 1);
        return `${link} is cut.`;
      case 'cut-one-way':
        world.network.cutOneWay(node - 1, other - 1);
        return `Messages from n${node} to n${other} are lost from now on.`;
      case 'delay':
        this.#setLink(node, other, action.ms);
        return `${link} delays each message by ${action.ms} ms.`;
      case 'repair':
        this.#setLink(node, other, 0);
        return `${link} is repaired.`;
      case 'heal':
        this.#delays.clear();
        world.network.healAll();
        return 'All links are repaired.';
      case 'add':
        return `n${this.#membership.add(undefined)} starts, and the operator adds it. A group grows only to an odd size.`;
      case 'replace':
        return `n${this.#membership.add(node)} starts, and the operator moves the replicas of n${node} to it.`;
    }
  }

  #setLink(a: number, b: number, delayMs: number): void {
    const { network } = this.#run.world;
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      network.repair(from - 1, to - 1);
      network.slowDown(from - 1, to - 1, delayMs * 1000);
      this.#delays.set(`${from} ${to}`, delayMs);
    }
  }
}
