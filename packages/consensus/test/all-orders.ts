/**
 * Explores every interleaving of events among a few members.
 *
 * Members are deterministic, so the sequence of inputs to each member determines the state. Two schedules that differ
 * only in the order of events at different members reach the same state, which is explored once (Godefroid,
 * "Partial-Order Methods for the Verification of Concurrent Systems", 1996). The search reaches a state by replaying
 * its schedule from the start, so it copies no state.
 */
import type { NodeId } from '@kvorum/common';

export interface Happening {
  readonly member: NodeId;
  /** The event's name. It is the same in every run in which the members got the same inputs. */
  readonly name: string;
  happen(): void;
}

export interface SmallWorld {
  /** Returns the events that may happen next. A violation is thrown as an error. */
  possible(): readonly Happening[];
}

/** Numbers messages per sender, so that a message's name does not depend on what other members have sent. */
export class MessageNames {
  readonly #sent = new Map<NodeId, number>();

  next(from: NodeId): string {
    const number = (this.#sent.get(from) ?? 0) + 1;
    this.#sent.set(from, number);
    return `${from}.${number}`;
  }
}

/** Returns the oldest message of each link. Links are FIFO, and deliver nothing after a lost message. */
export function firstOfLinks<P extends { readonly from: NodeId; readonly to: NodeId }>(packets: readonly P[]): P[] {
  return packets.filter((packet, place) => {
    return !packets.slice(0, place).some(({ from, to }) => from === packet.from && to === packet.to);
  });
}

export interface Bounds {
  /** The maximum length of a schedule. Duelling proposers could otherwise run for ever. */
  readonly stepsMax?: number;
  /**
   * How often a schedule may pick an event other than the oldest enabled one. Most bugs need few such detours (Emmi,
   * Qadeer and Rakamarić, "Delay-Bounded Scheduling", POPL 2011).
   */
  readonly detoursMax?: number;
}

/** Returns the number of states within the bounds. On a violation, throws an error with the schedule that led to it. */
export function goThroughAllOrders(create: () => SmallWorld, { stepsMax = Infinity, detoursMax }: Bounds = {}): number {
  /** The visited states, each with the fewest detours that reached it. */
  const seen = new Map<string, number>();
  const open: { readonly steps: readonly Step[]; readonly detours: number }[] = [{ steps: [], detours: 0 }];
  for (let start = open.pop(); start !== undefined; start = open.pop()) {
    const world = create();
    const path: Step[] = [];
    const go = (happening: Happening): void => {
      path.push(happening);
      try {
        happening.happen();
      } catch (cause) {
        const way = path.map(({ member, name }) => `${name} at ${member}`).join(', ');
        throw new Error(`${(cause as Error).message}, after ${way}`, { cause });
      }
    };
    for (const { member, name } of start.steps) {
      const next = world.possible().find((one) => one.member === member && one.name === name);
      if (next === undefined) throw new Error(`${name} at ${member} is not possible a second time`);
      go(next);
    }
    let { detours } = start;
    while (path.length < stepsMax) {
      const [first, ...others] = world
        .possible()
        .map((next, place) => ({ next, detours: detours + (detoursMax === undefined || place === 0 ? 0 : 1) }))
        .filter((one) => {
          const state = stateAfter(path, one.next);
          if (one.detours > (detoursMax ?? 0) || (seen.get(state) ?? Infinity) <= one.detours) return false;
          seen.set(state, one.detours);
          return true;
        });
      if (first === undefined) break;
      for (const { next, detours } of others) {
        const { member, name } = next;
        open.push({ steps: [...path, { member, name }], detours });
      }
      detours = first.detours;
      go(first.next);
    }
  }
  return seen.size;
}

type Step = Pick<Happening, 'member' | 'name'>;

function stateAfter(path: readonly Step[], next: Step): string {
  const given = new Map<NodeId, string>();
  for (const { member, name } of [...path, next]) given.set(member, `${given.get(member) ?? ''} ${name}`);
  return [...given].sort(([a], [b]) => a - b).join('|');
}
