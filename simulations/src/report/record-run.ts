/**
 * Connects a recorder to the watcher callbacks of a world and its nemesis. Call it before the first node starts:
 *
 *     const recorder = new Recorder(world.options.nodes);
 *     recordRun(recorder, world, nemesis);
 *     ... the run ...
 *     const recording = recorder.finish({ scenario, summary, seed, ..., simulatedUs: world.schedule.nowUs });
 *     writeFileSync(file, writeReport(recording));
 *
 * A fault begins when the nemesis injects it. It ends when the world's state no longer shows it, which is checked after
 * each turn of a node, and when a node stops, a process resumes or the nemesis heals.
 */
import type { FaultKind } from '@kvorum/report';
import type { Deed, Nemesis, FaultKind as NemesisKind } from '../faults/nemesis.ts';
import { calmNetwork } from '../world/network.ts';
import type { NetworkFaults, ProcessId } from '../world/network.ts';
import { isOutsider, processName, processNames } from '../world/process-name.ts';
import type { World } from '../world/world.ts';
import type { FaultHandle, Recorder } from './recorder.ts';

/** The assumed delay of a lost frame, for drawing it. */
const TYPICAL_DELAY_US = 300;

/** For a caller that injects faults without the nemesis. */
export interface RunWatch {
  /** Counts a fault that is injected now. */
  inflicted(text: string): void;
  /** Begins a band, which ends once `lasts` returns false. */
  begin(kind: FaultKind, processes: readonly ProcessId[], text: string, lasts: () => boolean): void;
  /** Records the cuts that have begun, and the faults that have ended. */
  look(): void;
}

export function recordRun(recorder: Recorder, world: World, nemesis: Nemesis): RunWatch {
  return new RunRecording(recorder, world, nemesis);
}

interface OpenFault {
  readonly handle: FaultHandle;
  readonly lasts: () => boolean;
}

class RunRecording implements RunWatch {
  readonly #recorder: Recorder;
  readonly #world: World;
  readonly #links = new Map<string, FaultHandle>();
  #open: OpenFault[] = [];
  readonly #standing = new Set<ProcessId>();
  /** The time of the last fault, if the world has not been examined since. */
  #deedUs: number | undefined;

  constructor(recorder: Recorder, world: World, nemesis: Nemesis) {
    this.#recorder = recorder;
    this.#world = world;
    world.network.watch((from, to, frame, sentUs, fate) => {
      if (isOutsider(from) || isOutsider(to)) return;
      const arrivedUs = fate === 'lost' ? sentUs + TYPICAL_DELAY_US : world.schedule.nowUs;
      recorder.message({ sentUs, arrivedUs: Math.max(arrivedUs, sentUs + 1), from, to, frame, fate });
    });
    world.watch({
      onTurn: (process) => this.#onTurn(process),
      onUp: (process) => recorder.started(world.schedule.nowUs, process),
      onDown: (process) => {
        this.#standing.delete(process);
        recorder.stopped(world.schedule.nowUs, process);
        this.look();
      },
      onNote: (line) => this.#onNote(line),
    });
    nemesis.watch((deed) => this.#onDeed(deed));
  }

  inflicted(text: string): void {
    this.#recorder.inflicted(this.#world.schedule.nowUs, text, () => true);
  }

  begin(kind: FaultKind, processes: readonly ProcessId[], text: string, lasts: () => boolean): void {
    const fromUs = this.#world.schedule.nowUs;
    this.#open.push({ handle: this.#recorder.fault({ fromUs, kind, processes, text }), lasts });
  }

  #onTurn(process: ProcessId): void {
    const { schedule, options } = this.#world;
    const node = this.#world.node(process);
    if (node === undefined) return;
    this.#recorder.turned(schedule.nowUs, process);
    this.#recorder.identify(process, node.id);
    for (let group = 0; group <= options.partitions; group += 1) {
      const view = node.group(group);
      if (view !== undefined) this.#recorder.observe(schedule.nowUs, process, group, view);
    }
    this.look();
  }

  #onNote(line: string): void {
    this.#recorder.note(this.#world.schedule.nowUs, line);
    for (const process of this.#standing)
      if (line === `${processName(process)} goes on`) this.#standing.delete(process);
    if (line === 'healed' || line.endsWith(' goes on')) this.look();
  }

  /** Called just before the nemesis injects the fault. */
  #onDeed(deed: Deed): void {
    this.look();
    const { kind, processes } = deed;
    const fromUs = this.#world.schedule.nowUs;
    this.#deedUs = fromUs;
    const names = processNames(processes, this.#world.processes.length);
    const text = `${names === '' ? kind : names}: ${deed.text}`;
    this.#recorder.inflicted(fromUs, text, () => deed.fired);
    const shown = shownAs[kind];
    // Pausing a node that is down has no effect.
    const isVoid = kind === 'pause' && processes.every((process) => this.#world.node(process) === undefined);
    if (shown === undefined || isVoid) return;
    const lasts = this.#lastingOf(kind, processes);
    if (lasts === undefined) this.#recorder.fault({ fromUs, toUs: fromUs, kind: shown, processes, text });
    else this.begin(shown, processes, text, lasts);
  }

  /** Returns a function that tests whether the fault still lasts. Returns undefined for an instantaneous fault. */
  #lastingOf(kind: NemesisKind, processes: readonly ProcessId[]): (() => boolean) | undefined {
    const { network } = this.#world;
    const [process = 0, other = 0] = processes;
    switch (kind) {
      case 'pause':
      case 'client-pause':
        this.#standing.add(process);
        return () => this.#standing.has(process);
      case 'slow-disk':
        return untilChanged(() => this.#world.disk(process).slowness, 1);
      case 'slow-reads':
        return () => processes.some((each) => this.#world.disk(each).readFault !== undefined);
      case 'full-disk':
        return () => this.#world.disk(process).full;
      case 'noise':
        return untilChanged(() => isNoisy(network.faults) && network.faults, false);
      case 'slow-link':
        return () => processes.some((from) => processes.some((to) => network.isSlow(from, to)));
      case 'silent-link':
        return () => network.isSilent(process, other);
      case 'client-cut':
        return () => this.#world.processes.some((node) => processes.some((client) => network.isCut(client, node)));
      case 'slow-reader':
        return untilChanged(() => network.slowReaders.get(process), undefined);
      case 'clock-drift':
        return () => true;
      default:
        return undefined;
    }
  }

  look(): void {
    const { schedule, network } = this.#world;
    const processes = this.#world.processes.slice(0, this.#recorder.nodes);
    const nowUs = schedule.nowUs;
    const sinceUs = this.#deedUs ?? nowUs;
    this.#deedUs = undefined;
    if (this.#open.some(({ lasts }) => !lasts())) {
      for (const { handle, lasts } of this.#open) if (!lasts()) handle.end(nowUs);
      this.#open = this.#open.filter(({ lasts }) => lasts());
    }
    for (const from of processes) {
      for (const to of processes) {
        const name = `${from} ${to}`;
        const open = this.#links.get(name);
        const isCut = from !== to && network.isCut(from, to);
        if (isCut === (open !== undefined)) continue;
        if (open !== undefined) {
          open.end(nowUs);
          this.#links.delete(name);
        } else {
          const text = `link cut: ${processName(from)} → ${processName(to)}`;
          const fault = { fromUs: sinceUs, kind: 'cut', processes: [from, to], links: [[from, to]], text } as const;
          this.#links.set(name, this.#recorder.fault(fault));
        }
      }
    }
  }
}

/** A fault that changes a setting lasts until the setting is healthy again, or another fault replaces it. */
function untilChanged(setting: () => unknown, healthy: unknown): () => boolean {
  // The first call comes after the fault has been injected.
  let injected: unknown;
  return () => {
    injected ??= setting();
    return injected !== healthy && setting() === injected;
  };
}

function isNoisy({ delayUs, loss, duplication }: NetworkFaults): boolean {
  const { delayUs: calmUs } = calmNetwork;
  return loss > 0 || duplication > 0 || delayUs[1] !== calmUs[1];
}

/**
 * The kind of band for each fault. Cuts and crashes have none here, because they are recorded from the world's state.
 */
const shownAs: Readonly<Record<NemesisKind, FaultKind | undefined>> = {
  crash: undefined,
  'crash-at-a-moment': undefined,
  'crash-all': undefined,
  'restart-storm': undefined,
  pause: 'pause',
  'wiped-disk': 'disk',
  'new-address': 'other',
  'second-cluster': 'other',
  'swapped-addresses': 'other',
  clone: 'other',
  isolate: undefined,
  cut: undefined,
  'one-way-cut': undefined,
  'slow-link': 'network',
  'silent-link': 'network',
  'half-open': 'network',
  noise: 'network',
  'slow-disk': 'disk',
  'slow-reads': 'disk',
  'failed-commit': 'disk',
  'full-disk': 'disk',
  'torn-write': 'disk',
  'bit-flip': 'disk',
  'older-copy': 'disk',
  'repaired-disk': 'disk',
  'clock-jump': 'clock',
  'clock-drift': 'clock',
  'client-crash': 'other',
  'client-pause': 'pause',
  'client-cut': 'network',
  'slow-reader': 'network',
  overload: 'other',
  'permanent-loss': undefined,
  add: 'other',
  drain: 'other',
  rebalance: 'other',
  leaders: 'other',
  replication: 'other',
  partitions: 'other',
  cancel: 'other',
};
