/**
 * Checks the documentation against the repository: links, named files and scripts, references to the manual in other
 * files, and the protocol rules that tests cite.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const SKIPPED = new Set(['node_modules', 'dist', '.git', '.kvorum']);

/** Paths are relative to the repository's root, with forward slashes. */
function files(directory: string, ending: string): string[] {
  return readdirSync(path.join(root, directory), { withFileTypes: true }).flatMap((entry) => {
    const file = path.posix.join(directory, entry.name);
    if (SKIPPED.has(entry.name) || file === 'reports') return [];
    if (entry.isDirectory()) return files(file, ending);
    return file.endsWith(ending) ? [file] : [];
  });
}

const exists = (file: string): boolean => existsSync(path.join(root, file));
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');

/** The first group of every match in the file. */
function captures(file: string, pattern: RegExp): string[] {
  return [...read(file).matchAll(pattern)].map(([, text = '']) => text);
}

/** The anchor that GitHub generates for a heading. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

function resolves(page: string, link: string): boolean {
  if (/^[a-z]+:/.test(link)) return true;
  const [file = '', anchor] = link.split('#');
  const target = file === '' ? page : path.join(path.dirname(page), file);
  if (!exists(target)) return false;
  if (anchor === undefined || !target.endsWith('.md')) return true;
  return captures(target, /^#+ (.*)$/gm).some((heading) => anchorOf(heading) === anchor);
}

describe('links', () => {
  it.each(files('.', '.md'))('of %s resolve', (page) => {
    expect(captures(page, /\]\(([^)\s]+)\)/g).filter((link) => !resolves(page, link))).toEqual([]);
  });
});

describe.each(['README.md', 'CONTRIBUTING.md', ...files('docs', '.md')])('%s', (page) => {
  it('names files that exist', () => {
    const named = captures(page, /\b((?:packages|simulations|scripts|benchmarks)\/[\w./-]+\.(?:ts|js))\b/g);
    const sources = named.filter((file) => !/\/(?:dist|bundle)\//.test(file));
    expect(sources.filter((file) => !exists(file))).toEqual([]);
  });

  it('names npm scripts that exist', () => {
    const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
    expect(captures(page, /\bnpm run (\w+(?:[:-]\w+)*)/g).filter((name) => !(name in scripts))).toEqual([]);
  });
});

/** A page of the manual with an optional anchor, as a path from the repository's root or at the end of a URL. */
const PAGE_REFERENCE = /(?<![\w-])docs\/[\w/-]+\.md(?:#[\w-]+)?/g;

describe('references to the manual outside Markdown', () => {
  const referencesIn = (text: string): string[] => text.match(PAGE_REFERENCE) ?? [];

  it('are recognized in paths and URLs', () => {
    const section = 'docs/operations/recovery.md#lost-quorum';
    const text = `See ${section}. Or https://git.example/kvorum/${section}, or '../../docs/README.md'.`;
    expect(referencesIn(text)).toEqual([section, section, 'docs/README.md']);
  });

  // An unpacked source archive has no list of tracked files.
  it.runIf(exists('.git'))('lead to a page and its heading', () => {
    const search = ['grep', '--files-with-matches', '-I', '-z', 'docs/'];
    const referring = execFileSync('git', search, { cwd: root, encoding: 'utf8' }).split('\0').filter(Boolean);
    const broken = referring.flatMap((file) =>
      referencesIn(read(file))
        .filter((reference) => !resolves('README.md', reference))
        .map((reference) => `${file}: ${reference}`),
    );
    expect(referring).toContain('deploy/monitoring/alerts.yml');
    expect(broken).toEqual([]);
  });
});

describe('protocol rules', () => {
  const cited = (pattern: RegExp): Set<string> =>
    new Set(files('packages/consensus/test', '.ts').flatMap((file) => captures(file, pattern)));

  it('tests cite every documented Sequence Paxos rule, and no other', () => {
    const stated = captures('docs/internals/sequence-paxos.md', /^(\d+)\. /gm);
    expect([...cited(/\brule (\d+)\b/g)].sort((a, b) => Number(a) - Number(b))).toEqual(stated);
  });

  it('every Raft and Multi-Paxos rule that a test cites is documented', () => {
    const stated = ['lab/raft/raft.ts', 'lab/multi-paxos/multi-paxos.ts'].flatMap((file) =>
      captures(`packages/consensus/src/${file}`, /^ \* - ([RM]\d+)\. /gm),
    );
    const ids = [...cited(/\brules? ([RM]\d+)\b/g)];
    expect(ids).not.toEqual([]);
    expect(ids.filter((id) => !stated.includes(id))).toEqual([]);
  });
});
