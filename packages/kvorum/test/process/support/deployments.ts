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
  readonly probePaths?: readonly string[];
  readonly healthCommand?: readonly string[];
}

type Container = Record<`${'startup' | 'liveness' | 'readiness'}Probe`, { httpGet: { path: string } }> & {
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

export function docker(): DeployedNode[] {
  const command = [...entrypoint, ...execForm(/^CMD (.*)/m)];
  return [{ hostname: 'kvorum', names: ['kvorum'], command, healthCommand }];
}

export function compose(): DeployedNode[] {
  const { services } = parse(read('compose.yaml'), { merge: true }) as {
    services: Record<string, { hostname: string; command: string[] }>;
  };
  return Object.entries(services).map(([name, { hostname, command }]) => ({
    hostname,
    names: [name],
    command: [...entrypoint, ...command],
    healthCommand,
  }));
}

export function systemd(): DeployedNode[] {
  const settings = parseEnv(read('systemd/kvorum.env')) as { SEEDS: string };
  const start = find('systemd/kvorum.service', /^ExecStart=(.*)/m).replace('%S', '/var/lib');
  return settings.SEEDS.split(',').map((seed) => {
    const name = seed.replace(/:\d+$/, '');
    const line = expand(start, { ...settings, ADVERTISE: name });
    return { hostname: `machine-of-${name}`, names: [name], command: line.trim().split(' ') };
  });
}

export function kubernetes(): DeployedNode[] {
  const namespace = 'shop';
  const suffixes = ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`];
  const services = parseAllDocuments(read('kubernetes/services.yaml')).map((each) =>
    String(each.getIn(['metadata', 'name'])),
  );
  const { metadata, spec } = parse(read('kubernetes/statefulset.yaml')) as StatefulSet;
  assert(services.includes(spec.serviceName));
  const [{ env, args, startupProbe, livenessProbe, readinessProbe }] = spec.template.spec.containers;
  return Array.from({ length: spec.replicas }, (_, ordinal) => {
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
      probePaths: [startupProbe, livenessProbe, readinessProbe].map(({ httpGet }) => httpGet.path),
    };
  });
}
