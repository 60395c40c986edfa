/**
 * A PostgreSQL primary with two standbys, on loopback. A commit waits until one standby has synced it, so it is as
 * durable as a write to three Kvorum nodes.
 */
import { execFile, execFileSync } from 'node:child_process';
import { chownSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { until } from './load.js';
import { freePorts, HOST, removeDirectory, startProcess, stopProcesses, temporaryDirectory } from './processes.js';

const STANDBYS = 2;
const USER = 'postgres';

export async function startPostgres() {
  const programs = programFolder();
  const directory = temporaryDirectory();
  // PostgreSQL refuses to run as root.
  const owner = process.getuid() === 0 ? { uid: idOfUser('-u'), gid: idOfUser('-g') } : undefined;
  if (owner !== undefined) chownSync(directory, owner.uid, owner.gid);
  const options = { ...owner, cwd: directory };
  const run = (program, ...args) => promisify(execFile)(path.join(programs, program), args, options);
  const ports = await freePorts(1 + STANDBYS);
  const toPrimary = ['-h', HOST, '-p', ports[0], '-U', USER];
  const launch = (index) => {
    const args = ['-D', `${index}`, '-h', HOST, '-p', ports[index], '-k', ''];
    args.push('-c', 'synchronous_standby_names=ANY 1 (*)', '-c', 'log_min_messages=panic');
    return startProcess(path.join(programs, 'postgres'), args, options);
  };

  await run('initdb', '-D', '0', '-U', USER, '-A', 'trust');
  const processes = [launch(0)];
  await until('PostgreSQL', () => run('pg_isready', ...toPrimary));
  for (let index = 1; index <= STANDBYS; index += 1) {
    await run('pg_basebackup', ...toPrimary, '-D', `${index}`, '--write-recovery-conf', '--checkpoint', 'fast');
    processes.push(launch(index));
  }
  await until('the standbys of PostgreSQL', async () => {
    const query = "select count(*) from pg_stat_replication where sync_state = 'quorum'";
    const { stdout } = await run('psql', ...toPrimary, '-Atc', query);
    return Number(stdout) === STANDBYS;
  });
  return {
    url: `postgres://${USER}@${HOST}:${ports[0]}/postgres`,
    pids: processes.map(({ pid }) => pid),
    // SIGKILL would leave shared memory behind.
    stop: () => stopProcesses(processes, 'SIGQUIT').then(() => removeDirectory(directory)),
  };
}

/** Debian keeps the server's programs off the PATH. */
function programFolder() {
  try {
    return execFileSync('pg_config', ['--bindir'], { encoding: 'utf8' }).trim();
  } catch {
    process.stderr.write('error: pg_config cannot be started; install PostgreSQL, so that pg_config is on the PATH\n');
    return process.exit(1);
  }
}

function idOfUser(flag) {
  return Number(execFileSync('id', [flag, USER], { encoding: 'utf8' }));
}
