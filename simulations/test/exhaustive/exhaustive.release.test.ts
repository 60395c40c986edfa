/**
 * The exhaustive search of the consensus core covers small bounds completely and finds no violation, and its copies of
 * replicas behave like the originals. `npm run mutants` shows that it finds violations.
 */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';

interface Result {
  readonly complete: boolean;
  readonly expanded: number;
  readonly violation?: string;
}

interface OpenedCore {
  readonly opened: (file: string, text: string) => string;
}

const { opened } = (await import(new URL('opened-core.js', import.meta.url).href)) as OpenedCore;

interface Outcome {
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the script in its own process, because the script changes how modules are loaded. */
async function run(script: string, ...flags: string[]): Promise<Outcome> {
  const file = fileURLToPath(new URL(script, import.meta.url));
  return promisify(execFile)(process.execPath, [file, ...flags]).catch((error: Outcome) => error);
}

async function searched(...flags: string[]): Promise<Result[]> {
  const { stdout } = await run('main.js', '--json', ...flags);
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Result);
}

describe('the exhaustive search', () => {
  it.each([['sequence-paxos', '--elections', '1', '--crashes', '1'], ['raft', '--entries', '0'], ['multi-paxos']])(
    'explores small bounds of %s completely and finds no violation',
    async (...flags) => {
      const [result] = await searched('--protocol', ...flags);
      expect(result).toMatchObject({ complete: true });
      expect(result?.violation).toBeUndefined();
      expect(result?.expanded).toBeGreaterThan(5_000);
    },
  );

  it('copies replicas that do what the originals do', async () => {
    const { stdout } = await run('copies-check.js');
    for (const line of stdout.trim().split('\n')) {
      const { steps, decided } = JSON.parse(line) as { readonly steps: number; readonly decided: number };
      expect(steps).toBeGreaterThan(2_000);
      expect(decided).toBeGreaterThan(20);
    }
  });

  it('renames private members without touching strings or comments', () => {
    const text = 'class A { #n = "#n"; #add() { return this.#n; } } // #n';
    expect(opened('a.js', text)).toBe('class A { _n = "#n"; _add() { return this._n; } } // #n');
  });

  it('says what is wrong with its flags', async () => {
    const outcomes = await Promise.all([run('main.js', '--entries', '16'), run('main.js', '--bugs', 'nobody')]);
    const said = outcomes.map(({ stderr }) => stderr);
    expect(said[0]).toContain('It takes a whole number from 0 to 15.');
    expect(said[1]).toContain('there is no bug nobody for this search, but ');
  });
});
