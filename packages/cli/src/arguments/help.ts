/**
 * The help texts of the commands. Every page fits 80 columns, and the overview fits one screen.
 */
import type { CommandSpec, Topic } from './command-spec.ts';
import { commonFlags, sections, topics, usageOf } from './command-spec.ts';
import type { Paint } from '../text/style.ts';
import { alignColumns } from '../text/table.ts';

const COLUMNS = 80;

/** A word may name a command and a topic at once. Neither: the overview. */
export interface HelpSubject {
  readonly about: CommandSpec | undefined;
  readonly topic?: Topic | undefined;
}

export function helpText(table: readonly CommandSpec[], { about, topic }: HelpSubject, paint: Paint): string[] {
  if (about === undefined) return topic === undefined ? helpOverview(table, paint) : helpTopic(table, topic, paint);
  const hasOthers = topic !== undefined && commandsOf(table, topic).some((spec) => spec !== about);
  return [...helpAbout(about, paint), ...(hasOthers ? ['', ...helpTopic(table, topic, paint)] : [])];
}

function helpOverview(table: readonly CommandSpec[], paint: Paint): string[] {
  const indent = Math.max(...topics.map((topic) => topic.length)) + 2;
  const rows = topics.flatMap((topic) => {
    const usages = commandsOf(table, topic).map((spec, i, all) => `${usageOf(spec)}${i < all.length - 1 ? ',' : ''}`);
    return fill(usages, COLUMNS - indent).map((line, i) => [i === 0 ? paint('bold', topic) : '', line]);
  });
  return [
    ...alignColumns([[paint('dim', 'TOPIC'), paint('dim', 'COMMANDS')], ...rows]),
    '',
    '"help TOPIC" describes the commands of a topic, "help COMMAND" explains one.',
    'Quotes preserve spaces: put city "New York". ";" separates commands.',
  ];
}

function helpTopic(table: readonly CommandSpec[], topic: Topic, paint: Paint): string[] {
  const specs = commandsOf(table, topic);
  const indent = Math.max(...specs.map((spec) => usageOf(spec).length)) + 4;
  const rows = specs.flatMap((spec) =>
    fill(spec.summary.split(' '), COLUMNS - indent).map((line, i) => [i === 0 ? `  ${usageOf(spec)}` : '', line]),
  );
  return [paint('bold', sections[topic]), ...alignColumns(rows), '', '"help COMMAND" shows its flags and an example.'];
}

function helpAbout(spec: CommandSpec, paint: Paint): string[] {
  const also = spec.aliases.length === 0 ? '' : ` (also: ${spec.aliases.join(', ')})`;
  const flags = [...spec.flags, ...commonFlags].map((flag) => [
    `  ${flag.value === undefined ? flag.name : `${flag.name} ${flag.value}`}`,
    flag.summary,
  ]);
  const details = spec.details.length === 0 ? [] : ['', ...joinSentences(spec.details)];
  return [
    `${paint('bold', usageOf(spec))}${also}`,
    ...[`  ${spec.summary}`, ...details, '', ...alignColumns(flags), '', `Example: ${spec.example}`].flatMap(wrap),
  ];
}

/** Joins the lines of prose that end within a sentence. Indented lines and rows of tables stay apart. */
function joinSentences(lines: readonly string[]): string[] {
  const isProse = (line: string): boolean => line !== '' && !line.includes('  ');
  const joined: string[] = [];
  for (const line of lines) {
    const last = joined.at(-1) ?? '';
    const continues = last.length > COLUMNS && isProse(last) && isProse(line) && !last.endsWith('.');
    joined.push(continues ? `${joined.pop()} ${line}` : line);
  }
  return joined;
}

/** Continues a long line under its last column. */
function wrap(line: string): string[] {
  if (line.length <= COLUMNS) return [line];
  const start = /^.{0,40} {2}(?=\S)/.exec(line)?.[0] ?? '';
  const lines = fill(line.slice(start.length).split(' '), COLUMNS - start.length);
  return lines.map((text, i) => (i === 0 ? start : ' '.repeat(start.length)) + text);
}

function commandsOf(table: readonly CommandSpec[], topic: Topic): CommandSpec[] {
  return table.filter((spec) => spec.section === sections[topic]);
}

/** Joins `items` with spaces into lines of at most `width` characters, without splitting an item. */
function fill(items: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const item of items) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + item.length <= width) lines[lines.length - 1] = `${last} ${item}`;
    else lines.push(item);
  }
  return lines;
}
