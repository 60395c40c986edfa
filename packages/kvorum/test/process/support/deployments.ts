/** Reads the files in deploy/ and expands their commands as Docker, Compose, systemd and Kubernetes do. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { parse, parseAllDocuments } from 'yaml';

export interface DeployedNode {
  readonly hostname: string;
  /** The DNS names that lead to this node, including those of Services. */
  readonly names: readonly string[];
  readonly command: readonly string[];
  readonly variables?: NodeJS.Dict<string>;
  /** The folder of the security directory that the node is given, and the path at which it sees it. */
  readonly security: { readonly folder: string; readonly target: string };
  readonly probePaths?: readonly string[];
  readonly healthCommand?: readonly string[];
}

export interface DeployedAgent {
  /** The `kvorum token create` command in the file's comment. */
  readonly createToken: readonly string[];
  readonly command: readonly string[];
  /** The paths at which the agent sees its credentials and its writable volume. */
  readonly mounts: { readonly security: string; readonly data: string };
}

export interface Deployment {
  /** The `kvorum security init` command in the file's comment. */
  readonly init: readonly string[];
  readonly nodes: readonly DeployedNode[];
  readonly agent?: DeployedAgent;
}

type Container = Record<
  `${'startup' | 'liveness' | 'readiness'}Probe`,
  { httpGet: { path: string; scheme: string } }
> & {
  volumeMounts: { name: string; mountPath: string }[];
  args: string[];
  env: { name: string; value?: string; valueFrom: { fieldRef: { fieldPath: string } } }[];
};

interface StatefulSet {
  metadata: { name: string };
  spec: { replicas: number; serviceName: string; template: { spec: { containers: [Container] } } };
}

const read = (file: string) => readFileSync(new URL(`../../../../../deploy/${file}`, import.meta.url), 'utf8');
const find = (file: string, line: RegExp) => line.exec(read(file))?.[1] ?? assert.fail(`${file} lacks ${line}`);
const execForm = (line: RegExp) => JSON.parse(find('Dockerfile', line)) as string[];

const entrypoint = execForm(/^ENTRYPOINT (.*)/m);
const healthCommand = execForm(/^HEALTHCHECK .*\n +CMD (.*)/m);

function expand(text: string, variables: NodeJS.Dict<string>): string {
  return text.replace(/\$[({]?(\w+)[)}]?/g, (_, name: string) => variables[name] ?? assert.fail(`${name} is not set`));
}

function initCommand(file: string, variables: NodeJS.Dict<string> = {}): string[] {
  return expand(find(file, /^# +(kvorum security init .*)/m), variables)
    .replaceAll('"', '')
    .split(' ');
}

const tokenCommand = (file: string) => find(file, /^# +(kvorum token create .*)/m).split(' ');

function composeAgent(): DeployedAgent {
  const file = 'compose.backup.yaml';
  const { command, volumes, healthcheck } = parse(read(file)).services.backup;
  assert(healthcheck.disable);
  const mounts = { security: volumes[1].target, data: volumes[0].split(':')[1] };
  return { createToken: tokenCommand(file), command: [...entrypoint, ...command], mounts };
}

function systemdAgent(): DeployedAgent {
  const unit = 'systemd/kvorum-backup.service';
  const settings = 'systemd/kvorum-backup.env';
  const mounts = { security: '/run/credentials', data: `/var/lib/${find(unit, /^StateDirectory=(.*)/m)}` };
  const variables = { ...parseEnv(read(settings)), CREDENTIALS_DIRECTORY: mounts.security };
  const start = expand(find(unit, /^ExecStart=(.*)/m), variables);
  return { createToken: tokenCommand(settings), command: start.trim().split(' '), mounts };
}

function kubernetesAgent(): DeployedAgent {
  const file = 'kubernetes/backup.yaml';
  const { metadata, spec } = parse(read(file)).spec.template;
  assert.notEqual(metadata.labels['app.kubernetes.io/name'], 'kvorum', 'the Services would select the agent');
  assert.equal(
    spec.volumes[0].persistentVolumeClaim.claimName,
    parse(read('kubernetes/backup-volume.yaml')).metadata.name,
  );
  const [{ args, volumeMounts }] = spec.containers as [Container];
  const { security, data } = Object.fromEntries(volumeMounts.map(({ name, mountPath }) => [name, mountPath]));
  return { createToken: tokenCommand(file), command: [...entrypoint, ...args], mounts: { security, data } };
}

export function docker(): Deployment {
  const command = [...entrypoint, ...execForm(/^CMD (.*)/m)];
  const [folder = '', target = ''] = find('Dockerfile', /docker run .*certs\/(\S+):ro/).split(':');
  const hostname = find('Dockerfile', /docker run --hostname (\S+)/);
  const node = { hostname, names: [hostname], command, security: { folder, target }, healthCommand };
  return { init: initCommand('Dockerfile'), nodes: [node] };
}

export function compose(): Deployment {
  const { services } = parse(read('compose.yaml'), { merge: true }) as {
    services: Record<
      string,
      { hostname: string; command: string[]; volumes: [string, { source: string; target: string }] }
    >;
  };
  const nodes = Object.entries(services).map(([name, { hostname, command, volumes }]) => ({
    hostname,
    names: [name],
    command: [...entrypoint, ...command],
    security: { folder: volumes[1].source.replace('./certs/', ''), target: volumes[1].target },
    healthCommand,
  }));
  return { init: initCommand('compose.yaml'), nodes, agent: composeAgent() };
}

export function systemd(unit = 'kvorum.service'): Deployment {
  const settings = parseEnv(read('systemd/kvorum.env')) as { SEEDS: string; KVORUM_SECURITY_DIR: string };
  const start = find(`systemd/${unit}`, /^ExecStart=(.*)/m)
    .replace('%S', '/var/lib')
    .replaceAll('%i', '45678');
  const nodes = settings.SEEDS.split(',').map((seed) => {
    const name = seed.replace(/:\d+$/, '');
    const variables = { ...settings, ADVERTISE: name };
    const command = expand(start, variables).trim().split(' ');
    const security = { folder: name, target: settings.KVORUM_SECURITY_DIR };
    return { hostname: `machine-of-${name}`, names: [name], command, variables, security };
  });
  return { init: initCommand('systemd/kvorum.env'), nodes, agent: systemdAgent() };
}

export function kubernetes(): Deployment {
  const namespace = 'shop';
  const suffixes = ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`];
  const services = parseAllDocuments(read('kubernetes/services.yaml')).map((each) =>
    String(each.getIn(['metadata', 'name'])),
  );
  const { metadata, spec } = parse(read('kubernetes/statefulset.yaml')) as StatefulSet;
  assert(services.includes(spec.serviceName));
  const [{ env, args, startupProbe, livenessProbe, readinessProbe, volumeMounts }] = spec.template.spec.containers;
  const probes = [startupProbe, livenessProbe, readinessProbe].map(({ httpGet }) => httpGet);
  assert(probes.every(({ scheme }) => scheme === 'HTTPS'));
  const security = {
    folder: find('kubernetes/statefulset.yaml', /--from-file=certs\/(\S+)/),
    target: volumeMounts.find(({ name }) => name === 'security')?.mountPath ?? assert.fail('the Secret is not mounted'),
  };
  const nodes = Array.from({ length: spec.replicas }, (_, ordinal) => {
    const hostname = `${metadata.name}-${ordinal}`;
    const fields: NodeJS.Dict<string> = { 'metadata.name': hostname, 'metadata.namespace': namespace };
    const variables: NodeJS.Dict<string> = {};
    for (const { name, value, valueFrom } of env)
      variables[name] = value === undefined ? fields[valueFrom.fieldRef.fieldPath] : expand(value, variables);
    return {
      hostname,
      names: [`${hostname}.${spec.serviceName}`, ...services].flatMap((name) =>
        suffixes.map((suffix) => name + suffix),
      ),
      command: [...entrypoint, ...args.map((word) => expand(word, variables))],
      security,
      probePaths: probes.map(({ path }) => path),
    };
  });
  return {
    init: initCommand('kubernetes/statefulset.yaml', { NAMESPACE: namespace }),
    nodes,
    agent: kubernetesAgent(),
  };
}
