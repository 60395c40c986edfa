import { homedir } from 'node:os';
import { expect, test } from 'vitest';
import { IncompleteCommand } from '../src/arguments/command-arguments.ts';
import { CommandReader } from '../src/input/command-reader.ts';
import { commandTable, parseCommand } from '../src/command-table.ts';
import { didYouMean } from '../src/text/did-you-mean.ts';

const parse = (line: string) => parseCommand(new CommandReader().push(line)?.[0] ?? []);
const error = (line: string): string => {
  try {
    parse(line);
  } catch (caught) {
    return (caught as Error).message;
  }
  return 'no error';
};

test('the help example of every command parses as that command', () => {
  for (const spec of commandTable) expect(parse(spec.example).name).toBe(spec.name);
});

test('commands have aliases, and are case-insensitive', () => {
  expect(parse('read a').name).toBe('get');
  expect(parse('WRITE a b').name).toBe('put');
  expect(parse('del a').name).toBe('delete');
  expect(parse('quit').name).toBe('exit');
});

test('cas takes an expected value, --absent or --version', () => {
  expect(parse('cas k a b')).toMatchObject({ expected: { type: 'value', value: { text: 'a' } }, value: { text: 'b' } });
  expect(parse('cas k --absent b')).toMatchObject({ expected: { type: 'absent' }, value: { text: 'b' } });
  expect(parse('cas k --version 7 b')).toMatchObject({
    expected: { type: 'version', version: 7 },
    value: { text: 'b' },
  });
  expect(parse('cas --version=0 k b')).toMatchObject({ expected: { type: 'version', version: 0 }, key: { text: 'k' } });
});

test('a value may begin with a dash', () => {
  expect(parse('put a -5')).toMatchObject({ value: { text: '-5' } });
  expect(parse('put a -- --x')).toMatchObject({ value: { text: '--x', literal: true } });
  expect(parse('put a "--x"')).toMatchObject({ value: { text: '--x', literal: true } });
});

test.each(['backup', 'restore'])('%s expands "~" and passes "-" through', (name) => {
  expect(parse(`${name} ~/friday.kvorum`)).toMatchObject({ file: `${homedir()}/friday.kvorum` });
  expect(parse(`${name} "~/last friday"`)).toMatchObject({ file: `${homedir()}/last friday` });
  for (const file of ['-', '~friday', './~/friday']) expect(parse(`${name} ${file}`)).toMatchObject({ file });
});

test('a timeout may exceed the 32 bits of a timer', () => {
  expect(parse('verify --timeout 99999999999')).toMatchObject({ timeoutMs: 99_999_999_999 });
});

test('a command accepts the common flags --json, --timeout and --help', () => {
  expect(parse('get a --json --timeout 100')).toMatchObject({ json: true, timeoutMs: 100 });
  expect(parse('get --help')).toMatchObject({ name: 'help' });
});

test.each([
  ['gte a', 'unknown command "gte"; did you mean "get"?'],
  ['delte a', 'unknown command "delte"; did you mean "delete"?'],
  ['xyzzy', 'unknown command "xyzzy"; "help" lists the commands'],
  ['put a', 'put needs VALUE: put KEY VALUE'],
  ['put a b c', 'too many arguments for put: put KEY VALUE; put quotes around a value with spaces'],
  ['get a b', 'too many arguments for get: get KEY'],
  ['get a -s h:1', '-s belongs before the command: kvorum client -s HOST:PORT get KEY'],
  ['cas a --absent', 'cas needs NEXT: cas KEY --absent NEXT'],
  ['cas a b', 'cas needs NEXT: cas KEY EXPECTED NEXT'],
  ['cas a --absent --version 1 b', 'cas takes --absent or --version, not both'],
  ['cas a --version x b', '--version takes a whole number from 0, not "x"'],
  ['get a --jsno', 'get has no flag --jsno; did you mean "--json"? (a value that begins with dashes goes after "--")'],
  ['timing maybe', 'timing is "on" or "off", not "maybe"'],
  ['node x', '"x" is not a node, like n1'],
  ['help nothing-like-it', 'unknown command "nothing-like-it"; "help" lists the commands'],
])('"%s" is refused with a message that names the mistake', (line, message) => {
  expect(error(line)).toBe(message);
});

test('a missing argument throws IncompleteCommand for put, but not for cas --absent', () => {
  expect(() => parse('put a')).toThrow(IncompleteCommand);
  expect(() => parse('cas a --absent')).not.toThrow(IncompleteCommand);
});

test('didYouMean suggests the closest name, or none if no name is close', () => {
  const names = ['get', 'put', 'groups', 'group', 'delete'];
  expect(didYouMean('grops', names)).toBe('groups');
  expect(didYouMean('GET', names)).toBe('get');
  expect(didYouMean('pt', names)).toBe('put');
  expect(didYouMean('zzz', names)).toBeUndefined();
});

test('read levels and fallbacks are parsed, and an unknown one is refused with the choices', () => {
  expect(parse('get a --level bounded:500')).toMatchObject({ level: 'bounded:500' });
  expect(parse('get a').name === 'get' && parse('get a')).toMatchObject({ level: undefined });
  expect(parse('scan --level session --fallback refuse')).toMatchObject({ level: 'session', fallback: 'refuse' });
  expect(error('get a --fallback none')).toBe('--fallback is leader, refuse, weaker, not "none"');
  expect(parse('level session')).toMatchObject({ name: 'level', level: 'session' });
  expect(error('level strong')).toBe(
    'a level is linearizable, linearizable:any, bounded:MS, sequential, causal, session, eventual, not "strong"; "help level" explains',
  );
});
