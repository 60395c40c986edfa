/**
 * Runs the commands of the files in deploy/ as processes, each node on its own loopback address. Only the port number
 * and the directories differ from the files.
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync } from 'node:fs';
import { get } from 'node:https';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { until } from '@kvorum/test-support/servers/deadline';
import type { DeployedAgent, DeployedNode, Deployment } from './support/deployments.ts';
import { compose, docker, kubernetes, systemd } from './support/deployments.ts';

const BINS = fileURLToPath(new URL('../../../../node_modules/.bin', import.meta.url));
const environment = {
  PATH: [BINS, process.env['PATH']].join(path.delimiter),
  NODE_OPTIONS: `--import=${new URL('support/virtual-host.js', import.meta.url).href}`,
  // Kubernetes injects these into every pod of the namespace that has service links enabled.
  KVORUM_PORT: 'tcp://127.0.0.1:1',
  KVORUM_SERVICE_HOST: '127.0.0.1',
  KVORUM_SERVICE_PORT: '1',
};

async function deploy(deployment: Deployment) {
  const bench = testBench();
  const port = await freePort();
  const nodes = deployment.nodes.map((node, index) => ({ ...node, ip: `127.0.0.${index + 1}` }));
  const dns = Object.fromEntries(nodes.flatMap(({ names, ip }) => names.map((name) => [name, ip])));

  const run = (command: readonly string[], hostname: string, addresses: object, variables = {}) => {
    const [program = '', ...args] = command.map((word) =>
      word.replaceAll('45678', `${port}`).replace('--data-dir=', `--data-dir=${bench.directory(hostname)}`),
    );
    const env = { ...environment, ...variables, VIRTUAL_HOST: JSON.stringify({ hostname, addresses }) };
    const running = promisify(execFile)(program, args, { env });
    const ended = Promise.allSettled([running]);
    bench.atEnd(async () => {
      running.child.kill('SIGKILL');
      await ended;
    });
    return running;
  };
  const status = (ip: string, route: string, host = ip) =>
    new Promise((resolve, reject) => {
      const request = { host: ip, port, path: route, headers: { host: `${host}:${port}` }, agent: false };
      // Like the kubelet, this probe does not verify the certificate. The client does.
      get({ ...request, rejectUnauthorized: false }, (response) => resolve(response.resume().statusCode)).on(
        'error',
        reject,
      );
    });

  const certs = bench.directory('certs');
  await run(
    deployment.init.map((word) => (word.endsWith('certs') ? certs : word)),
    'operator',
    {},
  );
  const credentials = {
    KVORUM_CA_FILE: path.join(certs, 'ca.crt'),
    KVORUM_TOKEN_FILE: path.join(certs, 'admin.token'),
  };
  const startNode = ({ command, hostname, ip, security, variables = {} }: DeployedNode & { ip: string }) => {
    const mount = (text = '') => text.replace(security.target, path.join(certs, security.folder));
    const mounted = Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, mount(value)]));
    return run(command.map(mount), hostname, { ...dns, '0.0.0.0': ip }, mounted);
  };
  const start = async () => {
    const servers = nodes.map(startNode);
    const healthy = nodes.map(({ ip }) =>
      until(`healthy node at ${ip}`, 60_000, async () => (await status(ip, '/healthz')) === 200),
    );
    await Promise.race([Promise.all(healthy), ...servers]);
    return servers;
  };
  const operate = ([program, tool, ...words]: string[]) =>
    run([program, tool, '-s', `${nodes[0]?.names.at(-1)}:45678`, ...words], 'operator', dns, credentials);
  const startAgent = async ({ createToken, command, mounts }: DeployedAgent) => {
    const security = path.join(certs, 'backup');
    const volume = bench.directory('agent');
    mkdirSync(volume, { recursive: true });
    cpSync(credentials.KVORUM_CA_FILE, path.join(security, 'ca.crt'));
    await operate(createToken.map((word) => word.replace(/^.*certs(?=\/)/, certs)));
    const mounted = command.map((word) => word.replace(mounts.data, volume).replace(mounts.security, security));
    return { running: run(mounted, 'agent', dns), folder: path.join(volume, 'backups') };
  };
  return { nodes, dns, credentials, run, status, start, operate, startAgent };
}

const systemdTemplate = () => systemd('kvorum@.service');

test.each(Object.entries({ docker, compose, systemd, systemdTemplate, kubernetes }))(
  '%s: nodes form a secured cluster, answer probes and their names, stop on SIGTERM and keep their data',
  async (_name, read) => {
    const { nodes, dns, credentials, run, status, start } = await deploy(read());
    const servers = await start();
    for (const { ip, hostname, names, probePaths = [], healthCommand } of nodes) {
      for (const route of probePaths) expect(await status(ip, route), route).toBe(200);
      if (healthCommand !== undefined) await run(healthCommand, hostname, { localhost: ip });
      for (const name of names) expect(await status(ip, '/readyz', name), name).toBe(200);
      expect(await status(ip, '/readyz', 'other.example')).toBe(421);
      expect(await status(ip, '/metrics')).toBe(401);
    }

    const inspect = ['kvorum', 'cluster', 'status', '--json', '-s', `${nodes[0]?.names.at(-1)}:45678`];
    const [partitions, mode] = nodes.length <= 3 ? [1, 'single'] : [12, 'even'];
    const shape: unknown = JSON.parse((await run(inspect, 'application', dns, credentials)).stdout);
    expect(shape).toMatchObject({ partitions, leaders: { mode } });

    const keys = [...'abcdefghijkl'];
    const client = (host: string | undefined, script: string[]) => [
      'kvorum',
      'client',
      '-s',
      `${host}:45678`,
      '-e',
      script.join(';'),
    ];
    const puts = keys.map((key) => `put ${key} ${key}`);
    await run(client(nodes[0]?.names.at(-1), puts), 'application', dns, credentials);

    for (const { child } of servers) child.kill('SIGTERM');
    await Promise.all(servers);
    expect(servers.map(({ child }) => child.exitCode)).toEqual(nodes.map(() => 0));

    void (await start());
    const gets = keys.map((key) => `get ${key}`);
    const { stdout } = await run(client(nodes[0]?.names.at(-1), gets), 'application', dns, credentials);
    expect(stdout.trim().split('\n')).toEqual(keys);
  },
);

test.each(Object.entries({ compose, systemd, kubernetes }))(
  '%s: the agent stores and records a backup, has no secret in its arguments, and stops on SIGTERM',
  async (_name, read) => {
    const deployment = read();
    const agent = deployment.agent as DeployedAgent;
    expect(agent.command.join(' ')).not.toMatch(/--token[= ]|AWS_|SECRET/);
    const { start, operate, startAgent } = await deploy(deployment);
    const query = async (...words: string[]) =>
      JSON.parse((await operate(['kvorum', 'client', '--json', ...words])).stdout);
    void (await start());
    await query('put', 'a', '1');

    const { running, folder } = await startAgent(agent);
    const recorded = until('a recorded backup', 60_000, async () => (await query('status')).backup.takenMs !== null);
    await Promise.race([recorded, running]);
    expect((await query('status')).backup).toMatchObject({ everyMs: 3_600_000, overdue: false });
    expect(await query('verify', folder)).toMatchObject({ keys: 1, kind: 'snapshot' });

    running.child.kill('SIGTERM');
    await expect(running).rejects.toMatchObject({ code: 143 });
  },
);
