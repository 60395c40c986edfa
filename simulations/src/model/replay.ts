/**
 * Replays a group's decided log through the model: log time, revisions, cuts, and sessions, which decide whether a
 * command is executed. Sessions are never evicted here, so a scenario that replays its logs must keep the default
 * limits on them.
 */
import type { Command, Limits, Routing } from '@kvorum/common';
import { decodeCommands } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { hasRule, shareOf } from '@kvorum/common/internal';
import type { LoggedCommand } from '@kvorum/server/core';
import { decodeBatch } from '@kvorum/server/core';
import type { LogMoment } from '../checkers/index.ts';
import { ownerOf } from '../checkers/index.ts';
import { execute, expireNamed } from './execute.ts';
import { GroupModel } from './group-model.ts';

export interface DecidedEntry extends LogMoment {
  /** Undefined for a stop-sign. */
  readonly payload: Uint8Array | undefined;
}

interface Session {
  floor: number;
  readonly executed: Set<number>;
}

/** These commands end the transactions of any count of partitions. */
const OF_ANY_COUNT: readonly Command['type'][] = ['finish', 'resolve', 'forget'];

/** A child's entries begin with those of its ancestors. The replay ends before the cut that outdates the address. */
export function replay(
  entries: readonly DecidedEntry[],
  address: GroupAddress,
  routing: Routing,
  { sessionWindowMax, sessionSharesMax }: Limits,
): GroupModel {
  const model = new GroupModel();
  const sessions = new Map<number, Session>();
  let splits = 0;
  let windowMax = sessionWindowMax;

  function admits(session: Session | undefined, sequence: number, floor: number): boolean {
    if (session === undefined) return false;
    session.floor = Math.max(session.floor, floor);
    const isInWindow = sequence >= session.floor && sequence < session.floor + windowMax;
    return isInWindow && !session.executed.has(sequence);
  }

  function cut(counts: readonly number[]): void {
    const [parent, heir] = counts.slice(-2).map((count) => 1 + ((address.group - 1) % count)) as [number, number];
    splits += 1;
    if (heir !== parent) sessions.clear();
    model.divide({ parent, heir, counts, ownerOf: (key) => ownerOf({ routing, counts }, key) });
  }

  /** Returns false at the end of the replay. */
  function apply(logged: LoggedCommand): boolean {
    switch (logged.type) {
      case 'open-session':
        sessions.set(model.nextRevision(), { floor: 0, executed: new Set() });
        return true;
      case 'advance':
        model.nextRevision(logged.after);
        return true;
      case 'recover':
      case 'counts':
        throw new Error('the model has no unsafe recovery');
      case 'cut':
        if (logged.counts.length !== splits + 2 || model.intents.hasOpen) return true;
        if (splits === address.splits) return false;
        model.nextRevision();
        cut(logged.counts);
        return true;
      case 'execute':
        for (const { sequence, command } of decodeCommands(logged.commands)) {
          const isCurrent = (logged.splits ?? 0) === splits || OF_ANY_COUNT.includes(command.type);
          model.isPlainPut = command.type === 'put';
          expireNamed(model, command);
          model.nextRevision(logged.after);
          const session = sessions.get(logged.session);
          // Nodes send their own commands in session 0, which deduplicates nothing.
          if (logged.session !== 0 && !admits(session, sequence, logged.floor)) continue;
          if (isCurrent && execute(model, command)) session?.executed.add(sequence);
        }
        return true;
    }
  }

  for (const entry of entries) {
    if (entry.payload === undefined) continue;
    const batch = decodeBatch(entry.payload);
    const { header } = batch;
    const share =
      header && hasRule(header, 'sharedLimits') ? shareOf(sessionWindowMax, header.shares) : sessionWindowMax;
    windowMax = Math.min(share, sessionWindowMax * sessionSharesMax);
    model.beginEntry(batch, entry);
    if (!batch.commands.every(apply)) break;
  }
  return model;
}
