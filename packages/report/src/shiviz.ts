/**
 * Converts the recording to a log for ShiViz (https://bestchai.bitbucket.io/shiviz/). The first line is the regular
 * expression that parses the log. The second line, which would separate executions, is empty. Each event then takes two
 * lines, with its vector clock.
 *
 * Invariant: an event's clock is at least that of every event that happened before it, along a process or along a
 * message. Messages that the log omits add no ordering.
 */
import { isClient, namesOf } from './names.ts';
import type { Recording } from './recording.ts';
import { NO_GROUP } from './recording.ts';

export const SHIVIZ_PARSER = '(?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})';

export interface ShivizOptions {
  /** Includes heartbeats, which are most of the messages and seldom of interest. */
  readonly heartbeats?: boolean;
  /** Includes clients and their messages. */
  readonly clients?: boolean;
  /** Only messages and events of this group. */
  readonly group?: number;
}

interface LogEvent {
  readonly atUs: number;
  readonly process: number;
  readonly text: string;
  /** The message's index, which links a send to its receive. */
  readonly message: number | undefined;
  readonly isReceive: boolean;
}

type VectorClock = Map<number, number>;

export function shiviz(recording: Recording, options: ShivizOptions = {}): string {
  const clocks = new Map<number, VectorClock>();
  const sent = new Map<number, VectorClock>();
  const lines = [SHIVIZ_PARSER, ''];
  const nameOf = namesOf(recording);
  for (const { atUs, process, text, message, isReceive } of eventsOf(recording, options)) {
    const clock = clocks.get(process) ?? new Map<number, number>();
    clocks.set(process, clock);
    if (message !== undefined && isReceive) {
      for (const [other, count] of sent.get(message) ?? []) clock.set(other, Math.max(clock.get(other) ?? 0, count));
      sent.delete(message);
    }
    clock.set(process, (clock.get(process) ?? 0) + 1);
    if (message !== undefined && !isReceive) sent.set(message, new Map(clock));
    const named = Object.fromEntries([...clock].map(([other, count]) => [nameOf(other), count]));
    lines.push(
      `${(atUs / 1e6).toFixed(6)} ${text.replaceAll(/\s+/g, ' ')}`,
      `${nameOf(process)} ${JSON.stringify(named)}`,
    );
  }
  return `${lines.join('\n')}\n`;
}

/** The events in time order. At equal times, receives precede sends, as they do in a turn. */
function eventsOf(recording: Recording, options: ShivizOptions): LogEvent[] {
  const events: LogEvent[] = [];
  const nameOf = namesOf(recording);
  recording.messages.forEach(({ sentUs, arrivedUs, from, to, fate, parts }, message) => {
    if (options.clients !== true && (isClient(from) || isClient(to))) return;
    const shown = parts.filter(
      ({ kind, group }) =>
        (kind !== 'heartbeat' || options.heartbeats === true) &&
        (options.group === undefined || group === options.group || group === NO_GROUP),
    );
    if (shown.length === 0) return;
    const what = shown.map(({ group, text }) => (group === NO_GROUP ? text : `g${group} ${text}`)).join(', ');
    const arrives = fate === 'delivered' || fate === 'repeated';
    const ending = arrives ? (fate === 'repeated' ? ' (second copy)' : '') : ` (${fate})`;
    const sendText = `send to ${nameOf(to)}: ${what}${ending}`;
    // An undelivered message has no receive event, so its clock need not be kept.
    events.push({
      atUs: sentUs,
      process: from,
      text: sendText,
      message: arrives ? message : undefined,
      isReceive: false,
    });
    if (!arrives) return;
    const receiveText = `receive from ${nameOf(from)}: ${what}${ending}`;
    events.push({ atUs: arrivedUs, process: to, text: receiveText, message, isReceive: true });
  });
  const local = (atUs: number, process: number, text: string): void =>
    void events.push({ atUs, process, text, message: undefined, isReceive: true });
  const concerns = (group: number): boolean => options.group === undefined || options.group === group;
  for (const { atUs, process, group, ballot, leading } of recording.leaderships) {
    if (concerns(group))
      local(atUs, process, `${leading ? 'leads' : 'no longer leads'} group ${group}, ballot ${ballot}`);
  }
  for (const { atUs, process, group, index } of recording.decisions) {
    if (concerns(group)) local(atUs, process, `knows group ${group} to be decided below ${index}`);
  }
  for (const { kind, fromUs, toUs, processes } of recording.faults) {
    if (kind !== 'crash' && kind !== 'pause') continue;
    for (const process of processes) {
      local(fromUs, process, kind === 'crash' ? 'crashes' : 'pauses');
      if (toUs !== undefined) local(toUs, process, kind === 'crash' ? 'starts again' : 'goes on');
    }
  }
  return events.sort((a, b) => a.atUs - b.atUs || Number(b.isReceive) - Number(a.isReceive));
}
