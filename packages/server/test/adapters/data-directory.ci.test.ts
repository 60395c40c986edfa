/** Directories that cannot hold data: refused at once, by name, with what to do. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs, {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { isLinux, isPosix } from '@kvorum/test-support/servers/platform';
import { claimDirectory, DirectoryInUse, DirectoryUnusable } from '../../src/adapters/storage/data-directory.ts';
import { isInUse } from '../../src/adapters/storage/directory-lock.ts';
import { RunFolder } from '../../src/adapters/storage/run-folder.ts';

let base: string;
beforeEach(() => (base = mkdtempSync(path.join(tmpdir(), 'kvorum-directory-'))));
afterEach(() => rmSync(base, { recursive: true, force: true }));

/** What is said of a directory below the base. */
function refusal(directory: string): string {
  try {
    claimDirectory(directory).release();
  } catch (error) {
    if (error instanceof DirectoryUnusable) return error.message;
    throw error;
  }
  throw new Error(`${directory} was taken`);
}

/** As a user who may not do everything. */
function asNobody<Result>(act: () => Result): Result {
  if (process.getuid?.() !== 0) return act();
  process.seteuid?.(65534);
  try {
    return act();
  } finally {
    process.seteuid?.(0);
  }
}

describe('a data directory is refused when', () => {
  it
    .runIf(isLinux)
    .each([
      '/proc',
      '/proc/a',
      '/proc/a/b/c',
      '/proc/self/a',
      '/sys',
      '/sys/a',
      '/sys/fs/cgroup/a',
      '/dev',
      '/dev/a/b',
      '/dev/shm',
    ])('it is %s, on a system file system', (directory) => {
    expect(refusal(directory)).toBe(
      `the data directory ${directory} cannot be used: it is on a system file system that cannot store data; choose another --data-dir`,
    );
  });

  it.runIf(isLinux)('a symbolic link leads to a system file system', () => {
    symlinkSync('/proc', path.join(base, 'link'));
    expect(refusal(path.join(base, 'link', 'a'))).toContain('it is on a system file system');
  });

  it('it or its parent is a regular file', () => {
    const file = path.join(base, 'file');
    writeFileSync(file, '');
    expect(refusal(file)).toBe(
      `the data directory ${file} cannot be used: ${file} is not a directory; choose another --data-dir`,
    );
    expect(refusal(path.join(file, 'below'))).toMatch(/file\/below cannot be used: .*; choose another --data-dir$/);
  });

  it.runIf(isPosix)('it or its parent is a FIFO', () => {
    const fifo = path.join(base, 'fifo');
    execFileSync('mkfifo', [fifo]);
    expect(refusal(fifo)).toContain(`${fifo} is not a directory`);
    expect(refusal(path.join(fifo, 'below'))).toContain('choose another --data-dir');
  });

  it('its path has a dangling or circular symbolic link', () => {
    symlinkSync(path.join(base, 'nowhere'), path.join(base, 'dangling'));
    expect(refusal(path.join(base, 'dangling'))).toContain('choose another --data-dir');
    symlinkSync(path.join(base, 'circle'), path.join(base, 'circle'));
    expect(refusal(path.join(base, 'circle', 'a'))).toContain('choose another --data-dir');
  });

  it('its name is too long', () => {
    expect(refusal(path.join(base, 'a'.repeat(300)))).toContain('(ENAMETOOLONG); choose another --data-dir');
  });

  it('its disk has only 512 KiB free', ({ skip }) => {
    const disk = path.join(base, 'disk');
    mkdirSync(disk);
    const { status } = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=512k', 'none', disk]);
    if (status !== 0) skip('only root may mount a small disk');
    const directory = path.join(disk, 'a');
    try {
      expect(refusal(directory)).toBe(
        `the data directory ${directory} cannot be used: there are only 524288 bytes left; free some disk space, or choose another --data-dir`,
      );
    } finally {
      spawnSync('umount', [disk]);
    }
  });

  it.runIf(isPosix)('there is no permission to make it, or to write there', () => {
    chmodSync(base, 0o555);
    const directory = path.join(base, 'a');
    const message = `the data directory ${directory} cannot be used: no permission to write there; make it writable for this user, or choose another --data-dir`;
    expect(asNobody(() => refusal(directory))).toBe(message);
    chmodSync(base, 0o755);
    mkdirSync(directory, { mode: 0o555 });
    expect(asNobody(() => refusal(directory))).toBe(message);
  });
});

describe('a data directory is claimed', () => {
  it.runIf(isPosix)('after it and its missing parents are created with mode 0700', () => {
    const directory = path.join(base, 'a', 'b', 'c');
    const claimed = claimDirectory(directory);
    expect(statSync(path.join(base, 'a')).mode & 0o777).toBe(0o700);
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    const [runFolder = '', ...others] = readdirSync(directory).sort();
    expect(others).toEqual(['LOCK']);
    expect(statSync(path.join(directory, runFolder)).mode & 0o777).toBe(0o700);
    claimed.release();
    expect(readdirSync(directory)).toEqual([]);
  });

  it('through a link', () => {
    mkdirSync(path.join(base, 'real'));
    symlinkSync(path.join(base, 'real'), path.join(base, 'link'));
    claimDirectory(path.join(base, 'link', 'a')).release();
    expect(readdirSync(path.join(base, 'real'))).toEqual(['a']);
  });

  it('by one process at a time', () => {
    const claimed = claimDirectory(base);
    expect(() => claimDirectory(base)).toThrow(DirectoryInUse);
    claimed.release();
    claimDirectory(base).release();
  });

  it.runIf(isLinux)('by one process at a time, even if the owner runs in another container', () => {
    const claimed = claimDirectory(base);
    const unseen = { pid: 2 ** 22 + 1, startedAt: '1' };
    writeFileSync(path.join(base, 'LOCK'), JSON.stringify(unseen));
    expect(() => claimDirectory(base)).toThrow(
      `${base} is in use by a process in another container or on another machine; stop that one`,
    );
    claimed.release();
    const next = claimDirectory(base);
    // Not the next one's.
    claimed.release();
    expect(() => claimDirectory(base)).toThrow(DirectoryInUse);
    next.release();
    expect(readdirSync(base)).toEqual([]);
  });
});

describe.runIf(isLinux).each([
  ['short', 'data'],
  ['too long for a socket', 'x'.repeat(120)],
])('without flock, and with a path that is %s,', (_, name) => {
  const UNSEEN = { pid: 2 ** 22 + 1, startedAt: '1' };
  let directory: string;
  let lock: string;
  beforeEach(() => {
    directory = path.join(base, name);
    lock = path.join(directory, 'LOCK');
    vi.stubEnv('PATH', base);
    return () => void vi.unstubAllEnvs();
  });

  it('an owner in another container keeps the directory', () => {
    const claimed = claimDirectory(directory);
    writeFileSync(lock, JSON.stringify({ ...JSON.parse(readFileSync(lock, 'utf8')), ...UNSEEN }));
    const before = readdirSync(directory);
    expect(() => claimDirectory(directory)).toThrow('is in use by a process in another container');
    expect(readdirSync(directory)).toEqual(before);
    claimed.release();
  });

  it('an owner keeps the directory after its lock file was deleted', () => {
    const claimed = claimDirectory(directory);
    rmSync(lock);
    const before = readdirSync(directory);
    expect(() => claimDirectory(directory)).toThrow('a process whose file LOCK was deleted');
    expect(readdirSync(directory)).toEqual(before);
    claimed.release();
    claimDirectory(directory).release();
  });

  it.each(['lock', '.'])('an owner keeps the directory after "%s" in its run folder was deleted', (file) => {
    const claimed = claimDirectory(directory);
    rmSync(path.join(directory, JSON.parse(readFileSync(lock, 'utf8')).runFolder, file), { recursive: true });
    expect(() => claimDirectory(directory)).toThrow(`is in use by process ${process.pid}`);
    claimed.release();
  });

  it('a lock file whose process id and start time belong to a live process is taken over', () => {
    const claimed = claimDirectory(directory);
    const content = readFileSync(lock);
    claimed.release();
    writeFileSync(lock, content);
    claimDirectory(directory).release();
  });

  it('a claimant that has not written the lock file yet keeps others out', () => {
    mkdirSync(directory);
    const first = new RunFolder(directory);
    first.showLife();
    renameSync(first.path, path.join(directory, '.run-000000'));
    expect(() => claimDirectory(directory)).toThrow('is being claimed by another process');
    first.remove();
    claimDirectory(directory).release();
    expect(readdirSync(directory)).toEqual([]);
  });

  it('a copy is refused while the original runs', () => {
    const claimed = claimDirectory(directory);
    const copy = path.join(base, 'copy');
    cpSync(lock, path.join(copy, 'LOCK'));
    expect(() => claimDirectory(copy)).toThrow('If this is a copy of its directory');
    claimed.release();
    claimDirectory(copy).release();
  });

  it('a paused owner keeps the directory, and a killed one loses it with its socket', async () => {
    const runFolder = '.run-abcdef';
    mkdirSync(path.join(directory, runFolder), { recursive: true });
    writeFileSync(lock, JSON.stringify({ ...UNSEEN, runFolder }));
    const program = "require('node:net').createServer().listen({ path: 'lock', backlog: 1 }, () => console.log())";
    const owner = spawn(process.execPath, ['-e', program], { cwd: path.join(directory, runFolder) });
    onTestFinished(() => void owner.kill('SIGKILL'));
    await once(owner.stdout, 'data');
    owner.kill('SIGSTOP');
    // The last of these finds the backlog full.
    for (let claims = 0; claims < 3; claims += 1) expect(() => claimDirectory(directory)).toThrow(DirectoryInUse);

    owner.kill('SIGKILL');
    await once(owner, 'exit');
    claimDirectory(directory).release();
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe.runIf(isLinux)('with the locks of other file systems,', () => {
  const NFS = 0x6969;
  const BUSYBOX_WITHOUT_LOCKS = 'echo "flock: No locks available" >&2; exit 1';
  let directory: string;
  beforeEach(() => {
    directory = path.join(base, 'data');
    return () => {
      vi.unstubAllEnvs();
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    };
  });

  /** The script runs before the real program. */
  function precedeFlock(script: string): void {
    const { PATH } = process.env;
    writeFileSync(path.join(base, 'flock'), `#!/bin/sh\n${script}\nPATH='${PATH}' exec flock "$@"`, { mode: 0o755 });
    vi.stubEnv('PATH', `${base}:${PATH}`);
  }

  function mountAsNfs(): void {
    const volume = fs.statfsSync(base);
    vi.spyOn(fs, 'statfsSync').mockReturnValue({ ...volume, type: NFS });
    syncBuiltinESMExports();
  }

  it('an owner on another machine keeps the directory', () => {
    const claimed = claimDirectory(directory);
    // Neither the directory's lock nor the socket reaches another machine.
    precedeFlock('[ -d /proc/self/fd/3 ] && exit 0');
    rmSync(path.join(directory, JSON.parse(readFileSync(path.join(directory, 'LOCK'), 'utf8')).runFolder, 'lock'));
    const before = readdirSync(directory);
    expect(isInUse(directory)).toBe(true);
    expect(() => claimDirectory(directory)).toThrow(DirectoryInUse);
    expect(readdirSync(directory)).toEqual(before);

    const crashed = path.join(base, 'crashed');
    cpSync(directory, crashed, { recursive: true });
    claimed.release();
    claimDirectory(crashed).release();
    expect(readdirSync(crashed)).toEqual([]);
  });

  it("an error of BusyBox's flock does not count as another owner", () => {
    precedeFlock(BUSYBOX_WITHOUT_LOCKS);
    const claimed = claimDirectory(directory);
    expect(() => claimDirectory(directory)).toThrow(`is in use by process ${process.pid}`);
    claimed.release();
  });

  it('a network file system is used only if it locks files', () => {
    mountAsNfs();
    claimDirectory(directory).release();
    precedeFlock(BUSYBOX_WITHOUT_LOCKS);
    expect(refusal(directory)).toMatch(/it is on a network file system.*; install the program flock/);
    expect(readdirSync(directory)).toEqual([]);
  });
});

it.runIf(isLinux)('no umask lets other users write the lock file', () => {
  const umask = process.umask(0);
  onTestFinished(() => void process.umask(umask));
  const claimed = claimDirectory(base);
  expect(statSync(path.join(base, 'LOCK')).mode & 0o777).toBe(0o644);
  claimed.release();
});

it.runIf(isLinux)(
  'a claim that runs out of file descriptors fails with EMFILE, whether or not the directory is in use',
  { tags: 'release' },
  () => {
    const module = new URL('../../dist/adapters/storage/data-directory.js', import.meta.url);
    // Takes all descriptors, and gives more back after each attempt.
    const program = `
    import { closeSync, openSync } from 'node:fs';
    const { claimDirectory } = await import('${module.href}');
    const [taken, outcomes] = [[], new Set()];
    try { for (;;) taken.push(openSync(process.execPath)); } catch {}
    for (let count = 1; count <= 12; count += 1) {
      try { claimDirectory('.').release(); outcomes.add('taken'); } catch (error) { outcomes.add(error.code ?? error.name); }
      for (const descriptor of taken.splice(0, count)) closeSync(descriptor);
    }
    console.log([...outcomes].join());`;
    const limited = ['-c', 'ulimit -n 256; exec "$@"', 'bash', process.execPath, '--input-type=module', '-e', program];
    const outcomes = (): string => execFileSync('bash', limited, { cwd: base, encoding: 'utf8' }).trim();
    expect(outcomes()).toBe('EMFILE,taken');
    const claimed = claimDirectory(base);
    // Only the system's lock is left, as for an owner in another container.
    rmSync(path.join(base, 'LOCK'));
    expect(outcomes()).toBe('EMFILE,DirectoryInUse');
    claimed.release();
  },
);

it.runIf(isPosix)('names the run folder that another user has left', { tags: 'release' }, () => {
  const folder = path.join(base, '.run-abc123');
  chmodSync(base, 0o777);
  mkdirSync(folder, { mode: 0 });
  const message = asNobody(() => refusal(base));
  chmodSync(folder, 0o700);
  expect(message).toContain(`${folder} is the lock of another user; delete it once`);
});
