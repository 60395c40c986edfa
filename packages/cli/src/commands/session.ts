/**
 * The commands about the session itself.
 */
import { sections } from '../arguments/command-spec.ts';
import { defineCommand } from '../command.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { levelOf } from './reads.ts';

const dashboard = defineCommand({
  name: 'dashboard',
  section: sections.cluster,
  summary: 'print the link to the dashboard',
  example: 'dashboard',
  details: [
    'Under "kvorum local" the link includes the token for the controls. Otherwise it leads to the first server of -s.',
  ],
  mode: 'session',
  run(_args, { session: { dashboard: link } }) {
    if (link === undefined)
      throw new UsageError('this session has no link; each node serves a dashboard at /ui/ on its port');
    return { json: { command: 'dashboard', link }, lines: [link] };
  },
});

const level = defineCommand({
  name: 'level',
  section: sections.session,
  summary: 'show or set the consistency level of reads',
  arguments: [{ name: 'LEVEL', kind: 'level', optional: true }],
  example: 'level session',
  details: [
    'linearizable      a read sees every write that was acknowledged before it began (the default)',
    'linearizable:any  the same guarantee from any member: two more messages, but less load on the leader',
    'bounded:MS        a read sees every write that was acknowledged MS milliseconds before it began: bounded:500, or with a unit bounded:2s',
    'sequential        all writes and sequential reads have one total order that respects the order of each client',
    'causal            a read sees everything this client has seen, and every write that causally precedes it',
    'session           a read sees everything this client has written or read',
    'eventual          a read sees some acknowledged value, however old',
    '',
    'Each one-command invocation is a new client with no history, so sequential, causal and session need a prompt, -e or',
    'the token of an earlier session ("help token").',
    'Any member of the key’s group can serve all levels but the first. "get KEY --level LEVEL" sets the level of one read. If no',
    'leader is reachable, "--fallback weaker" returns the possibly stale value of a member, and "--fallback refuse" fails.',
  ],
  mode: 'session',
  parse: (_given, word?: Word) => ({ level: levelOf(word) }),
  run({ level }, { session }) {
    const current = session.level ?? 'linearizable';
    if (level === undefined) return { json: { command: 'level', level: current }, lines: [current] };
    // "linearizable" restores the default, which is the level that the cluster's protocol provides.
    session.level = level === 'linearizable' ? undefined : level;
    return { notices: [`reads are ${level} now`] };
  },
});

const token = defineCommand({
  name: 'token',
  section: sections.session,
  summary: 'print a session token, from which another client can continue this session',
  example: 'token',
  details: [
    '"kvorum client --after TOKEN" sees all that this session has seen, at the levels session, causal and sequential. In programs, use',
    'client.session.token() and connect({ after }).',
  ],
  run(_args, { client }) {
    const token = client.session.token();
    if (token === undefined) throw new UsageError('this session has not seen anything yet: read or write a key first');
    return { json: { command: 'token', token }, lines: [token] };
  },
});

const timing = defineCommand({
  name: 'timing',
  section: sections.session,
  summary: 'show the duration of each command and the node that served it',
  arguments: [{ name: 'on|off', kind: 'switch' }],
  example: 'timing on',
  mode: 'session',
  parse(_given, { text }) {
    if (text !== 'on' && text !== 'off') throw new UsageError(`timing is "on" or "off", not "${text}"`);
    return { text };
  },
  run({ text }, { session }) {
    session.timing = text === 'on';
    return { notices: [`timing is ${text}`] };
  },
});

export const sessionCommands = [dashboard, level, token, timing];

export const exit = defineCommand({
  name: 'exit',
  aliases: ['quit'],
  section: sections.session,
  summary: 'leave (Ctrl-D does too)',
  example: 'exit',
  mode: 'session',
  run: () => ({ exit: true }),
});
