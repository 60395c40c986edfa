/**
 * A directory that knows what is on disk of it and what only the system remembers, of the bytes of files and of their
 * names. A process that works in it can be killed at every call, the power can fail, and calls can fail or write less
 * than they should.
 */
import type { Noise } from '@kvorum/testing';
import { systemError } from '@kvorum/test-support/system-error';
import { CorruptRecord } from '../../src/core/index.ts';
import { asNoRoom } from '../../src/adapters/storage/disk-room.ts';
import type { FreshFile, StorageFile, StorageFiles, StorageView } from '../../src/adapters/storage/storage-files.ts';

/** Written as a whole or not at all. */
const SECTOR_BYTES = 32;

const FAULTS = ['EIO', 'ENOSPC', 'EDQUOT'];

/** Whether the error is that of a call which `failsAt` made fail. */
export function isInjected(error: Error): boolean {
  const { errno } = (error.cause ?? error) as NodeJS.ErrnoException;
  return FAULTS.some((name) => systemError(name, 'write').errno === errno);
}

class Content {
  /** As the system shows it. */
  shown: Buffer = Buffer.alloc(0);
  onDisk: Buffer = Buffer.alloc(0);

  write(bytes: Uint8Array, at: number): void {
    this.shown = grown(this.shown, at + bytes.length);
    this.shown.set(bytes, at);
  }

  /** Of what was written there. */
  sync(from: number, to: number): void {
    this.onDisk = grown(this.onDisk, to);
    this.shown.copy(this.onDisk, from, from, to);
  }

  /** The system had written some of what it had not said to be on disk. */
  losePower(noise: Noise): void {
    for (let at = 0; at < this.shown.length; at += SECTOR_BYTES) {
      const end = Math.min(at + SECTOR_BYTES, this.shown.length);
      const differs = end > this.onDisk.length || this.shown.compare(this.onDisk, at, end, at, end) !== 0;
      if (differs && noise.below(2) === 0) this.sync(at, end);
    }
    this.shown = Buffer.from(this.onDisk);
  }
}

function grown(bytes: Buffer, length: number): Buffer {
  return length <= bytes.length ? bytes : Buffer.concat([bytes, Buffer.alloc(length - bytes.length)]);
}

type Names = Map<string, Content>;

export class SimulatedDirectory {
  readonly #noise: Noise;
  names: Names = new Map();
  #namesOnDisk: Names = new Map();
  /** Changes of names that are not on disk. */
  #changes: ((names: Names) => void)[] = [];

  constructor(noise: Noise) {
    this.#noise = noise;
  }

  change(change: (names: Names) => void): void {
    change(this.names);
    this.#changes.push(change);
  }

  syncNames(): void {
    this.#namesOnDisk = new Map(this.names);
    this.#changes = [];
  }

  /** What a disk or a person may do to a file. */
  rewrite(name: string, change: (bytes: Buffer) => Buffer): void {
    const content = this.names.get(name);
    if (content === undefined) throw new Error(`there is no ${name}`);
    content.shown = change(Buffer.from(content.shown));
    content.onDisk = Buffer.from(content.shown);
  }

  losePower(): void {
    for (const change of this.#changes) if (this.#noise.below(2) === 0) change(this.#namesOnDisk);
    for (const content of new Set([...this.names.values(), ...this.#namesOnDisk.values()]))
      content.losePower(this.#noise);
    this.names = new Map(this.#namesOnDisk);
    this.#changes = [];
  }
}

/** What is said to be on disk, and is not. */
export type Lie = 'writes' | 'names';

export interface Trouble {
  /** The process is killed in the call with this number, counted from 1. */
  readonly killedAt?: number;
  /** The call with this number fails. */
  readonly failsAt?: number;
  /** Some writes write less than they should. */
  readonly shortWrites?: boolean;
  readonly lie?: Lie | undefined;
}

/** The directory as one process sees it. */
export class SimulatedFiles implements StorageFiles {
  /** Settles when the process is killed. */
  readonly killed: Promise<'killed'>;
  calls = 0;
  readonly #directory: SimulatedDirectory;
  readonly #noise: Noise;
  readonly #trouble: Trouble;
  #isKilled = false;
  #onKilled: (how: 'killed') => void = () => undefined;

  constructor(directory: SimulatedDirectory, noise: Noise, trouble: Trouble = {}) {
    this.#directory = directory;
    this.#noise = noise;
    this.#trouble = trouble;
    this.killed = new Promise((resolve) => (this.#onKilled = resolve));
  }

  /** Nothing returns any more. */
  kill(): void {
    this.#isKilled = true;
    this.#onKilled('killed');
  }

  pathOf(name: string): string {
    return `/data/log/${name}`;
  }

  names(): Promise<string[]> {
    return this.#call(() => [...this.#directory.names.keys()]);
  }

  read(name: string, into: Buffer): Promise<void> {
    return this.#call(() => void this.#content(name).shown.copy(into));
  }

  size(name: string): Promise<number> {
    return this.#call(() => this.#content(name).shown.length);
  }

  create(name: string, bytes: number): Promise<void> {
    const content = new Content();
    const write = (length: number): void => {
      this.#directory.change((names) => names.set(name, content));
      content.write(new Uint8Array(length), 0);
    };
    return this.#call(
      () => {
        write(bytes);
        content.sync(0, bytes);
      },
      () => write(this.#noise.below(bytes)),
      asNoRoom,
    );
  }

  async open(name: string): Promise<StorageFile> {
    return this.#fileOf(await this.#call(() => this.#content(name)), true);
  }

  async make(name: string): Promise<FreshFile> {
    const content = new Content();
    await this.#call(() => this.#directory.change((names) => names.set(name, content)), undefined, asNoRoom);
    const sync = (): void => {
      if (this.#trouble.lie !== 'writes') content.sync(0, content.shown.length);
    };
    return { ...this.#fileOf(content, false), sync: () => this.#call(sync, undefined, asNoRoom) };
  }

  #fileOf(content: Content, isSynced: boolean): StorageFile {
    return {
      write: (bytes, position) => {
        const isShort = this.#trouble.shortWrites === true && bytes.length > 1 && this.#noise.below(4) === 0;
        const part = isShort ? bytes.subarray(0, 1 + this.#noise.below(bytes.length - 1)) : bytes;
        const written = (): void => content.write(part, position);
        return this.#call(() => {
          written();
          if (isSynced && this.#trouble.lie !== 'writes') content.sync(position, position + part.length);
          return part.length;
        }, written);
      },
      close: () => this.#call(() => undefined),
    };
  }

  view(name: string): StorageView {
    const content = this.#content(name);
    return {
      read: (into, position) => {
        const part = content.shown.subarray(position, position + into.length);
        if (part.length < into.length) throw new CorruptRecord(`${name} ends before ${position + into.length}`);
        into.set(part);
      },
      close: () => undefined,
    };
  }

  rename(from: string, to: string): Promise<void> {
    return this.#call(() => {
      const content = this.#content(from);
      this.#directory.change((names) => {
        if (names.get(from) === content) names.delete(from);
        names.set(to, content);
      });
    });
  }

  remove(name: string): Promise<void> {
    return this.#call(() => {
      const content = this.#content(name);
      this.#directory.change((names) => {
        if (names.get(name) === content) names.delete(name);
      });
    });
  }

  isShared(name: string): Promise<boolean> {
    const content = this.#content(name);
    return this.#call(() => [...this.#directory.names.values()].filter((each) => each === content).length > 1);
  }

  truncate(name: string, bytes: number): Promise<void> {
    return this.#call(() => {
      const content = this.#content(name);
      content.shown = Buffer.from(content.shown.subarray(0, bytes));
      if (this.#noise.below(2) === 0) content.onDisk = Buffer.from(content.onDisk.subarray(0, bytes));
    });
  }

  syncNames(): Promise<void> {
    return this.#call(() => {
      if (this.#trouble.lie !== 'names') this.#directory.syncNames();
    });
  }

  #content(name: string): Content {
    const content = this.#directory.names.get(name);
    if (content === undefined) throw systemError('ENOENT', 'open');
    return content;
  }

  /**
   * `part` is what may have come of the effect when the call does not return, or fails. Calls that allocate pass
   * `asNoRoom`, as the real ones do.
   */
  #call<T>(effect: () => T, part: () => void = () => undefined, toError = (error: unknown) => error): Promise<T> {
    this.calls += 1;
    const { killedAt, failsAt } = this.#trouble;
    if (this.#isKilled || this.calls === killedAt) {
      if (!this.#isKilled) [() => undefined, part, effect][this.#noise.below(3)]?.();
      this.kill();
      return new Promise(() => undefined);
    }
    if (this.calls === failsAt) {
      if (this.#noise.below(2) === 0) part();
      return Promise.reject(toError(systemError(FAULTS[this.#noise.below(FAULTS.length)] ?? '', 'write')));
    }
    return new Promise((resolve) => resolve(effect()));
  }
}
