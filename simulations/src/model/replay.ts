/**
 * Replays a group's decided log through the model: log time, revisions, and sessions, which decide whether a command is
 * executed. Sessions are never evicted here, so a scenario that replays its logs must keep the default limits on them.
 */
import type { Limits } from '@kvorum/common';
import { decodeCommands } from '@kvorum/common';
import type { LoggedCommand } from '@kvorum/server/core';
import { decodeBatch } from '@kvorum/server/core';
import type { LogMoment } from '../checkers/index.ts';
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

export function replay(entries: readonly DecidedEntry[], { sessionWindowMax }: Limits): GroupModel {
  const model = new GroupModel();
  const sessions = new Map<number, Session>();

  function admits(session: Session | undefined, sequence: number, floor: number): boolean {
    if (session === undefined) return false;
    session.floor = Math.max(session.floor, floor);
    const isInWindow = sequence >= session.floor && sequence < session.floor + sessionWindowMax;
    return isInWindow && !session.executed.has(sequence);
  }

  function apply(logged: LoggedCommand): void {
    switch (logged.type) {
      case 'open-session':
        sessions.set(model.nextRevision(), { floor: 0, executed: new Set() });
        return;
      case 'advance':
        model.nextRevision(logged.after);
        return;
      case 'recover':
        throw new Error('the model has no unsafe recovery');
      case 'execute':
        for (const { sequence, command } of decodeCommands(logged.commands)) {
          model.isPlainPut = command.type === 'put';
          expireNamed(model, command);
          model.nextRevision(logged.after);
          const session = sessions.get(logged.session);
          // Nodes send their own commands in session 0, which deduplicates nothing.
          if (logged.session !== 0 && !admits(session, sequence, logged.floor)) continue;
          if (execute(model, command)) session?.executed.add(sequence);
        }
    }
  }

  for (const entry of entries) {
    if (entry.payload === undefined) continue;
    const batch = decodeBatch(entry.payload);
    model.beginEntry(batch, entry);
    for (const logged of batch.commands) apply(logged);
  }
  return model;
}
