/**
 * Tab completion for commands, flags, nodes, groups, and the keys seen in this session.
 */
import { nodeName } from '@kvorum/common';
import type { Client } from '@kvorum/client';
import { levelNames } from '@kvorum/client';
import type { ArgumentKind } from '../arguments/command-spec.ts';
import { commonFlags, topics } from '../arguments/command-spec.ts';
import { commandTable, findCommand } from '../command-table.ts';
import { looksLikeJson } from '../text/json-word.ts';

export interface CompletionSources {
  readonly client: Pick<Client, 'layout'>;
  readonly keysSeen: readonly string[];
}

/** Returns the completions and the part of the line that they complete, as node:readline expects. */
export function complete(line: string, sources: CompletionSources): [string[], string] {
  const { words, current } = splitTyped(line);
  const candidates = words.length === 0 ? commandNames() : candidatesAfter(words, current, sources);
  const matches = candidates.filter((candidate) => candidate.startsWith(current));
  return [matches.map((match) => `${match} `), current];
}

function commandNames(): string[] {
  return commandTable.map((spec) => spec.name);
}

function candidatesAfter(words: readonly string[], current: string, sources: CompletionSources): string[] {
  const spec = findCommand(words[0] ?? '');
  if (spec === undefined) return [];
  const flags = [...spec.flags, ...commonFlags];
  if (current.startsWith('-')) return words.includes('--') ? [] : flags.map((flag) => flag.name);
  // Count the arguments typed so far, skipping the flags and their values.
  let argumentIndex = 0;
  for (let i = 1; i < words.length; i += 1) {
    const flag = flags.find((candidate) => candidate.name === words[i]);
    if (flag === undefined) argumentIndex += 1;
    else if (flag.value !== undefined) i += 1;
  }
  const last = spec.arguments.at(-1);
  const argument = spec.arguments[argumentIndex] ?? (last?.repeats ? last : undefined);
  if (argument === undefined) return [];
  return [...(argument.choices ?? candidatesOf(argument.kind, sources))];
}

function candidatesOf(kind: ArgumentKind, { client, keysSeen }: CompletionSources): string[] {
  switch (kind) {
    case 'key':
      return keysSeen.map(quoteWord).reverse();
    case 'node':
      return (client.layout?.nodes ?? []).map((node) => nodeName(node.id));
    case 'group':
      return (client.layout?.groups ?? []).map((group) => String(group.id));
    case 'level':
      return levelNames.map((name) => name.replace('MS', ''));
    case 'switch':
      return ['on', 'off'];
    case 'command':
      return [...new Set([...commandNames(), ...topics])];
    case 'value':
    case 'text':
      return [];
  }
}

/** Quotes a displayed key, if necessary, so that it can be typed as one word. Its \xHH escapes are preserved. */
export function quoteWord(shown: string): string {
  const isPlainWord = /^[^\s"'\\;#@-][^\s"'\\;]*$/.test(shown);
  if (isPlainWord && !looksLikeJson(shown)) return shown;
  const escaped = shown.replaceAll(/\\(?!x[0-9a-f]{2})|"/g, (char) => `\\${char}`);
  return `"${escaped}"`;
}

/** Splits the line's last command into its finished words and the word being typed, including any quotes. */
function splitTyped(line: string): { words: string[]; current: string } {
  const words: string[] = [];
  let current = '';
  let quote = '';
  for (const char of line) {
    if (quote !== '') {
      current += char;
      if (char === quote) quote = '';
    } else if (char === ' ' || char === ';') {
      if (current !== '') words.push(current);
      if (char === ';') words.length = 0;
      current = '';
    } else {
      if (char === '"' || (char === "'" && current === '')) quote = char;
      current += char;
    }
  }
  return { words, current };
}
