import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CommandReader } from '../src/input/command-reader.ts';
import { parseCommand } from '../src/command-table.ts';
import type { ParsedCommand } from '../src/command.ts';
import { shellWord } from '../src/text/words.ts';

const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();
const fromShell = (...words: string[]): ParsedCommand => parseCommand(words.map(shellWord));
const fromLine = (line: string): ParsedCommand => parseCommand(new CommandReader().push(line)?.[0] ?? []);
const valueOf = (command: ParsedCommand): string => text(command.name === 'put' ? command.value.bytes : undefined);

const tricky = fc.string({ unit: fc.constantFrom('\\', 'x', '64', 'n', '@', '-', 'ö', '#'), minLength: 1 });

test('after "--" every word is literal, in arguments and in lines', () => {
  fc.assert(
    fc.property(tricky, (value) => {
      expect(valueOf(fromShell('put', '--', 'k', value))).toBe(value);
      expect(valueOf(fromLine(`put -- k ${value}`))).toBe(value);
    }),
    { seed: 1 },
  );
});

test('double quotes after "--" work as in a shell, and the next command has escapes again', () => {
  expect(valueOf(fromLine(String.raw`put -- k "C:\new\x64 \"a\" \\"`))).toBe('C:\\new\\x64 "a" \\');
  expect(text(new CommandReader().push(String.raw`get -- a; get \x41`)?.[1]?.[1]?.bytes)).toBe('A');
});

test('an argument has no escapes', () => {
  fc.assert(
    fc.property(tricky, (text) => {
      expect(valueOf(fromShell('put', 'k', `v${text}`))).toBe(`v${text}`);
    }),
    { seed: 1 },
  );
});

test('--from=KEY has escapes and quotes after the "=" only in a line', () => {
  const from = (command: ParsedCommand): string => text(command.name === 'scan' ? command.range.from : undefined);
  expect(from(fromShell('scan', '--from=ö\\x41'))).toBe('ö\\x41');
  expect(from(fromLine('scan --from=ö\\x41'))).toBe('öA');
  expect(from(fromLine('scan --from="a b"'))).toBe('a b');
});

test('a file name keeps its backslashes in a shell argument, and is refused if it is not UTF-8', () => {
  expect(fromShell('backup', 'D:\\x64\\a')).toMatchObject({ file: 'D:\\x64\\a' });
  expect(fromLine('backup \\xc3\\xb6')).toMatchObject({ file: 'ö' });
  expect(() => fromLine('backup \\xff')).toThrow('is not a valid file name');
});
