/**
 * What the members of one register may answer. Versions tell the order of everything, so that each answer is judged as
 * it comes (Lynch, "Distributed Algorithms", 1996, lemma 13.16).
 */
import { decodeUtf8, encodeUtf8 } from '@kvorum/common';
import type { RegisterOperation } from '../../src/index.ts';

export const key = encodeUtf8('k');

export interface Seen {
  readonly version: number;
  /** All changes in order; of writes the last one only. */
  readonly value: string;
}

export interface Asked {
  readonly name: string;
  readonly operation: RegisterOperation;
  /** What had been seen before. */
  readonly before: Seen;
}

export class RegisterJudge {
  readonly #kind: 'write' | 'change';
  newest: Seen = { version: 0, value: '' };
  readonly #values = new Map<number, string>();
  answered = 0;

  constructor(kind: 'write' | 'change') {
    this.#kind = kind;
  }

  /** A read, or a write or change by that name. */
  ask(name: string): Asked {
    return { name, operation: name === 'read' ? read : this.#changing(`${name} `), before: this.newest };
  }

  #changing(name: string): RegisterOperation {
    const apply: RegisterOperation['apply'] = (current, version) => {
      const value = this.#kind === 'write' ? name : seenOf(current).value + name;
      return { next: { version, value: encodeUtf8(value) }, result: { version, value } };
    };
    return { key, kind: this.#kind, apply };
  }

  /** Nobody may wait for it any more. */
  onAnswer(asked: Asked | undefined, seen: Seen): void {
    const { name, before } = asked ?? { name: 'read', before: this.newest };
    const { version, value } = seen;
    const told = `operation ${name} saw "${value}" version ${version}`;
    const known = this.#values.get(version) ?? value;
    if (known !== value) throw new Error(`${told}, which was "${known}"`);
    if (version < before.version || (name !== 'read' && version === before.version))
      throw new Error(`${told} after version ${before.version}`);
    const [older, newer] = version < this.newest.version ? [seen, this.newest] : [this.newest, seen];
    const names = value.split(' ');
    if (this.#kind === 'change' && !newer.value.startsWith(older.value))
      throw new Error(`${told}, but "${this.newest.value}" was seen`);
    if (new Set(names).size < names.length) throw new Error(`${told}: a change was made twice`);
    this.#values.set(version, value);
    this.newest = newer;
    this.answered += 1;
  }
}

function seenOf(current: Parameters<RegisterOperation['apply']>[0]): Seen {
  return { version: current?.version ?? 0, value: current === undefined ? '' : decodeUtf8(current.value) };
}

const read: RegisterOperation = {
  key,
  kind: 'read',
  apply: (current) => ({ next: current, result: seenOf(current) }),
};
