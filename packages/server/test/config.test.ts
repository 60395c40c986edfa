/**
 * Options from variables and from the configuration file, and the security options. flags.test.ts covers the other
 * flags.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import path from 'node:path';
import fc from 'fast-check';
import { stringify } from 'smol-toml';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { configOption, serverOptions, variableOf } from '../src/config/options.ts';
import { parseFlags } from '../src/config/flags.ts';

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-config-'));
const pathOf = (...names: string[]): string => path.join(directory, ...names);
let stderr = '';

beforeEach(() => {
  stderr = '';
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    stderr += text.toString();
    return true;
  });
  vi.spyOn(process, 'exit').mockImplementation((status) => {
    throw new Error(`status ${status}: ${stderr}`);
  });
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => rmSync(directory, { recursive: true }));

const parse = (flags: readonly string[], env: NodeJS.ProcessEnv = {}) => parseFlags(['node', 'server', ...flags], env);

/** Writes the configuration file, and returns the flags that name it. */
function writeConfig(content: string | Buffer): string[] {
  writeFileSync(pathOf('kvorum.toml'), content);
  return ['--config', pathOf('kvorum.toml')];
}

it.each(['--redis-sentinel-name=two words', '--redis-advertise=0.0.0.0'])('refuses %s', (flag) => {
  expect(() => parse([flag])).toThrow('is invalid');
});

describe('flags, variables and the configuration file', () => {
  const samples: Record<string, string | number | true | string[]> = {
    port: 7000,
    server: 'db-9:7000',
    seeds: ['db-1:7000', '[::1]:7001', 'db-3:7000'],
    replace: 'n3',
    zone: 'rack-1',
    memory: '300MiB',
    'dead-after': '90s',
    'shutdown-delay': '5s',
    'http-keep-alive': '11m',
    'redis-wait': '30s',
    'redis-advertise': 'db.example:7001',
    'redis-sentinel-name': 'mymaster',
    'scrub-interval': '1h',
    'transfer-rate': '16MiB',
    host: '0.0.0.0',
    advertise: 'db-1:7000',
    'allowed-host': ['a.example', 'b.example.'],
    'tls-peer-names': ['db-1', 'db-2'],
    'cluster-size': 5,
    replication: 1,
    protocol: 'raft',
    'heartbeat-round': 321,
    'election-timeout': 4321,
    'peer-delay': ['a:1=5', 'b:2=7'],
    'log-level': 'debug',
    'log-format': 'json',
  };
  const sampleOfKind: Record<string, string | number | true> = { path: pathOf('some file'), switch: true, integer: 77 };

  it.each(serverOptions.filter((option) => option !== configOption))('agree on $name', (option) => {
    const { name, kind } = option;
    const value = samples[name] ?? sampleOfKind[kind];
    const base = writeConfig('');
    if (name !== 'security-dir') base.push('--security-dir=a');
    if (name === 'replace') base.push('-s', 'a:1');
    const items = kind === 'repeated' ? (value as string[]) : [String(value)];
    const optionFlags = items.map((item) => (kind === 'switch' ? `--${name}` : `--${name}=${item}`));
    const expected = parse([...base, ...optionFlags]);
    expect(expected).not.toEqual(parse(base));
    expect(parse(base, { [variableOf(option)]: String(value) })).toEqual(expected);
    writeConfig(stringify({ [name]: value }));
    expect(parse(base)).toEqual(expected);
  });

  it('take precedence in that order', () => {
    const zone = fc.option(fc.stringMatching(/^[a-z]{1,8}$/), { nil: undefined });
    const property = fc.property(zone, zone, zone, (flag, variable, key) => {
      const flags = writeConfig(stringify({ zone: key }));
      if (flag !== undefined) flags.push('--zone', flag);
      expect(parse(flags, { KVORUM_ZONE: variable }).zone).toBe(flag ?? variable ?? key);
    });
    fc.assert(property, { seed: 1, numRuns: 40 });
  });

  it('do not join lists, and let a variable turn a switch off', () => {
    const file = writeConfig('allowed-host = ["file"]\nmetrics-debug = true');
    const flags = parse([...file, '--allowed-host=flag'], {
      KVORUM_ALLOWED_HOST: 'env',
      KVORUM_METRICS_DEBUG: 'false',
    });
    expect(flags).toMatchObject({ allowedHosts: ['flag'], metricsDebug: false });
  });

  it('turn the HTTP API off', () => {
    expect(parse([]).httpApi).toBe(true);
    expect(parse(['--no-http-api']).httpApi).toBe(false);
    expect(parse([], { KVORUM_NO_HTTP_API: 'true' }).httpApi).toBe(false);
    expect(parse(writeConfig('no-http-api = true'), { KVORUM_NO_HTTP_API: 'false' }).httpApi).toBe(true);
  });

  it('name the origin of options that contradict each other', () => {
    expect(() => parse(writeConfig('cluster-size = 5'), { KVORUM_SEEDS: 'a:1, b:2, c:3' })).toThrow(
      /--cluster-size is 5, but --seeds names 3.*\n\(--seeds is set by KVORUM_SEEDS\)\n\(--cluster-size is set by .*kvorum.toml\)/,
    );
  });
});

describe('variables', () => {
  it('of Kubernetes, of Docker and of the client, and empty ones, change nothing', () => {
    const injected = [
      'KVORUM',
      'KVORUM_PEERS',
      'KVORUM_TLS',
      'KVORUM_REDIS',
      'KVORUM_REDIS_SENTINEL',
      'KVORUM_DB_1',
      'KVORUM_SERVER',
    ].flatMap((service): [string, string][] => [
      [`${service}_PORT`, 'tcp://10.0.0.1:45678'],
      [`${service}_SERVICE_HOST`, '10.0.0.1'],
      [`${service}_SERVICE_PORT`, '45678'],
      [`${service}_SERVICE_PORT_KVORUM`, '45678'],
      [`${service}_PORT_45678_TCP`, 'tcp://10.0.0.1:45678'],
      [`${service}_PORT_45678_TCP_ADDR`, '10.0.0.1'],
      [`${service}_PORT_45678_TCP_PORT_START`, '45678'],
      [`${service}_NAME`, '/shop-db-2/kvorum'],
      [`${service}_ENV_NODE_VERSION`, '22.0.0'],
      [`${service}_ENV_KVORUM_DATA_DIR`, '/data'],
      [`${service}_ENV_http.proxy`, ''],
    ]);
    const client = {
      KVORUM_CA_FILE: 'a',
      KVORUM_TOKEN_FILE: 'b',
      KVORUM_URL: 'kvorum://db',
      KVORUM_HISTFILE: '',
      KVORUM_SERVERS: 'a:1,b:2',
      KVORUM_LOCK_NAME: 'a',
      KVORUM_FENCING_TOKEN: '1',
    };
    const file = writeConfig('port = 7000');
    expect(parse(file, { ...Object.fromEntries(injected), ...client, KVORUM_ZONE: '' })).toEqual(parse(file));
    expect(stderr).toBe('');
  });

  it('are not read where a flag is given', () => {
    expect(parse(['-p', '1'], { KVORUM_PORT: 'http' }).port).toBe(1);
  });

  it.each([
    [{ KVORUM_PORT: 'http' }, "KVORUM_PORT has the invalid value 'http'. A port is a whole number"],
    [{ KVORUM_PORT: '7000\r' }, "KVORUM_PORT has the invalid value '7000\\u{d}'"],
    [{ KVORUM_LOG_LEVEL: 'loud' }, "KVORUM_LOG_LEVEL has the invalid value 'loud'. Allowed choices are error,"],
    [{ KVORUM_METRICS_DEBUG: 'maybe' }, "KVORUM_METRICS_DEBUG has the invalid value 'maybe'. It must be true or false"],
    [{ KVORUM_SECURITY_DIR: '' }, "KVORUM_SECURITY_DIR has the invalid value ''. It must not be empty"],
    [{ KVORUM_TLS_PEER_NAMES: '' }, 'KVORUM_TLS_PEER_NAMES is empty'],
    [{ KVORUM_HOST: '0.0.0.0', KVORUM_INSECURE: 'false' }, '--host 0.0.0.0 without certificates'],
    [{ KVORUM_DATADIR: '/data' }, 'unknown variable KVORUM_DATADIR; did you mean KVORUM_DATA_DIR? Correct or unset it'],
    [{ KVORUM_NAME: 'db-1' }, 'unknown variable KVORUM_NAME'],
    [{ KVORUM_HTTP_PORT: '8080' }, 'unknown variable KVORUM_HTTP_PORT'],
    [{ KVORUM_PASSWORD: 'secret' }, 'unknown variable KVORUM_PASSWORD; the server has no such option.'],
    [{ KVORUM_SECRUITY_DIR: 'a' }, 'unknown variable KVORUM_SECRUITY_DIR; did you mean KVORUM_SECURITY_DIR?'],
    [{ KVORUM_TLS_CERT_FILE: 'a' }, 'unknown variable KVORUM_TLS_CERT_FILE'],
    [{ KVORUM_CONFIG: pathOf('absent.toml') }, `cannot read the configuration file ${pathOf('absent.toml')}: ENOENT`],
  ])('refuse %j', (env, message) => {
    expect(() => parse([], env)).toThrow(`status 1: error: ${message}`);
  });
});

describe('the file', () => {
  it('has paths relative to itself', () => {
    expect(parse(writeConfig('data-dir = "data"\nsecurity-dir = "~/db-1"'))).toMatchObject({
      dataDir: pathOf('data'),
      security: { keyFile: path.join(homedir(), 'db-1', 'node.key') },
    });
  });

  const text = 'port = 7000\r\ndata-dir = "dätä"\r\n';
  it.each([
    ['a byte order mark', Buffer.from(`\ufeff${text}`)],
    ['UTF-16LE', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['UTF-16BE', Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
    ['CR line endings', Buffer.from(text.replaceAll('\n', ''))],
  ])('may have %s', (_name, bytes) => {
    expect(parse(writeConfig(bytes))).toMatchObject({ port: 7000, dataDir: pathOf('dätä') });
  });

  it.each([
    ['data_dir = "a"', 'unknown key "data_dir" in FILE; did you mean "data-dir"?'],
    ['config = "other.toml"', 'unknown key "config" in FILE; the keys are port, server,'],
    ['[server]\nport = 1', 'FILE has the table [server]; write every option at the top level'],
    ['port = "7000"', '"port" in FILE must be a whole number without quotes'],
    ['port = 1.5', '"port" in FILE must be a whole number'],
    ['port = 70000', `"port" in FILE has the invalid value '70000'. A port is`],
    ['zone = 1', '"zone" in FILE must be a string in quotes'],
    ['seeds = [1]', '"seeds" in FILE must be an array of strings'],
    ['security-transition = "false"', '"security-transition" in FILE must be true or false'],
    ['security-dir = ""', `"security-dir" in FILE has the invalid value ''`],
    ['\nhost = db-1', 'FILE:2:8: invalid TOML'],
    [Buffer.from('\nzone = "ä"', 'latin1'), 'FILE:2: the line is not UTF-8'],
    [Buffer.from('zone = "a"', 'utf16le'), 'FILE is binary data, UTF-16 without a byte order mark'],
    ['#'.repeat(300_000), 'FILE is larger than 256 KiB'],
  ])('is refused, case %#', (content, message) => {
    expect(() => parse([...writeConfig(content), '-p', '1'])).toThrow(
      `status 1: error: ${message.replace('FILE', pathOf('kvorum.toml'))}`,
    );
  });
});

describe('security options', () => {
  mkdirSync(pathOf('db-1'));
  for (const file of ['ca.key', 'db-1/admin.token.sha256']) writeFileSync(pathOf(file), '');

  it('are absent by default', () => {
    expect(parse([], { KVORUM_SECURITY_TRANSITION: 'false' })).not.toHaveProperty('security');
  });

  it('default to the files in --security-dir, unless a flag names another', () => {
    expect(parse(['--security-dir', pathOf('db-1'), '--tls-ca', 'bundle.pem']).security).toEqual({
      certFile: pathOf('db-1', 'node.crt'),
      keyFile: pathOf('db-1', 'node.key'),
      caFile: 'bundle.pem',
      adminHashFile: pathOf('db-1', 'admin.token.sha256'),
      isTransitional: false,
    });
  });

  it.each([
    [['--tls-cert=a'], '--tls-cert also needs --tls-key and --tls-ca, or else --security-dir'],
    [['--tls-key=a', '--tls-ca=b'], '--tls-key also needs --tls-cert,'],
    [['--security-transition'], '--security-transition also needs --tls-cert, --tls-key and --tls-ca'],
    [['--admin-hash-file=a'], '--admin-hash-file also needs'],
    [['--tls-peer-names=a'], '--tls-peer-names also needs'],
    [['--security-dir=a', '--tls-peer-names=a:1'], 'host names or IP addresses without ports'],
    [['--security-dir', directory], 'holds the CA; name the folder of this host inside it'],
  ])('refuse %j', (flags, message) => {
    expect(() => parse(flags)).toThrow(message);
  });
});
