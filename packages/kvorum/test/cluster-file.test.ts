/** Cluster files: what is in them, and that a wrong one is refused with its line, its field and what to do. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parseDelay, readClusterFile } from '../src/cluster-file.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-cluster-file-'));
afterAll(() => rmSync(folder, { recursive: true }));

function read(text: string | Buffer, name = 'cluster.toml') {
  const file = path.join(folder, name);
  writeFileSync(file, text);
  return readClusterFile(file);
}

function problem(text: string | Buffer, name?: string): string {
  try {
    read(text, name);
  } catch (error) {
    return (error as Error).message.replaceAll(`${folder}/`, '');
  }
  return 'none';
}

const toml = `protocol = "abd"
delay = "100ms"

[nodes.1]
source = "127.0.0.1:7001"

[nodes.2]
source = "0.0.0.0:7002"
destination = "b.example:80"
delays = { 1 = 20, 10 = "0.5s" }

[nodes.10]
source = "127.0.0.1:7010"
`;
const wanted = {
  protocol: 'abd',
  replication: 3,
  nodes: [
    { id: 1, source: { host: '127.0.0.1', port: 7001 }, destination: { host: '127.0.0.1', port: 7001 } },
    { id: 2, source: { host: '0.0.0.0', port: 7002 }, destination: { host: 'b.example', port: 80 } },
    { id: 10, source: { host: '127.0.0.1', port: 7010 }, destination: { host: '127.0.0.1', port: 7010 } },
  ],
  // To itself a node sends without a delay.
  delaysMs: [
    [0, 100, 100],
    [20, 0, 500],
    [100, 100, 0],
  ],
};

describe('a cluster file', () => {
  it('may be a file of kvorum levels, where each server becomes a node on its first port', () => {
    const clients = [{ client_number: 1, server_number: 0, requests: [{ type: 'get', key: 'a' }] }];
    const levels = {
      num_servers: 3,
      consistency_level: 'sequential',
      port_number: { 0: [3000, 3001], 2: 3002 },
      clients,
    };
    const address = (port: number) => ({ host: '127.0.0.1', port });
    expect(read(JSON.stringify(levels), 'levels.json')).toEqual({
      protocol: undefined,
      replication: 3,
      nodes: [3000, 45_679, 3002].map((port, server) => {
        return { id: server + 1, source: address(port), destination: address(port) };
      }),
      delaysMs: [0, 0, 0].map(() => [0, 0, 0]),
    });
    expect(problem('{"num_servers": 2, "port_number": {"0": [3000], "1": [3000]}}', 'levels.json')).toBe(
      'levels.json:1: port_number.1: node 1 has 127.0.0.1:3000, too; each needs its own',
    );
    expect(problem('{"num_servers": 2, "port_number": {"0": [70000]}}', 'levels.json')).toBe(
      'levels.json:1: port_number.0[0]: it is 70000; it takes a whole number from 1 to 65535',
    );
  });

  it('gives the same cluster in TOML and in JSON', () => {
    expect(read(toml)).toEqual(wanted);
    const json = {
      protocol: 'abd',
      delay: 100,
      nodes: {
        1: { source: '127.0.0.1:7001' },
        2: { source: '0.0.0.0:7002', destination: 'b.example:80', delays: { 1: '20ms', 10: '500 ms' } },
        10: { source: '127.0.0.1:7010' },
      },
    };
    expect(read(JSON.stringify(json), 'cluster.json')).toEqual(wanted);
  });

  const node = '[nodes.1]\nsource = "127.0.0.1:1"\n';
  it.each([
    ['a = ', 'cluster.toml:1:5: '],
    [`${node}[nodes.1]\n`, 'cluster.toml:3:2: trying to redefine'],
    ['', 'cluster.toml: nodes: it names no node; write [nodes.1]'],
    [
      `nods = 1\n${node}`,
      'cluster.toml:1: nods: there is no such field; the fields are protocol, replication, delay, nodes',
    ],
    [`protocol = "zab"\n${node}`, 'cluster.toml:1: protocol: there is no protocol "zab"; choose one of sequence-paxos'],
    ['[nodes.1]\nsource = "here"', 'cluster.toml:2: nodes.1.source: "here" is not an address; write HOST:PORT'],
    ['[nodes.1]\ndelays = {}', 'cluster.toml:1: nodes.1.source: it is missing; write HOST:PORT'],
    ['[nodes.1]\nsource = "0.0.0.0:1"', 'cluster.toml:1: nodes.1.destination: other nodes cannot reach it at 0.0.0.0'],
    [`${node}destination = "a"`, 'cluster.toml:3: nodes.1.destination: "a" is not an address; write HOST:PORT'],
    ['[nodes.n1]\nsource = "a:1"', 'cluster.toml:1: nodes.n1: "n1" is not a node ID'],
    [`${node}[nodes.2]\nsource = "127.0.0.1:1"`, 'cluster.toml:4: nodes.2.source: node 1 has 127.0.0.1:1, too'],
    [`replication = 5\n${node}`, 'cluster.toml:1: replication: a quorum would be 3 of 5 members, but the file has 1'],
    [`replication = 0.5\n${node}`, 'cluster.toml:1: replication: it must be the number of replicas of each key'],
    [`delay = "soon"\n${node}`, 'cluster.toml:1: delay: "soon" is not a delay; write "100ms"'],
    [`delay = -1\n${node}`, 'cluster.toml:1: delay: -1 is not a delay'],
    [`${node}delays = { 1 = 5 }`, 'cluster.toml:3: nodes.1.delays.1: a node has no delay to itself'],
    [`${node}delays = { 2 = 5 }`, 'cluster.toml:3: nodes.1.delays.2: there is no node 2'],
    ['nodes = 3', 'cluster.toml:1: nodes: it must be a table or an object'],
  ])('with the TOML %j is refused with the location of the error', (text, message) => {
    expect(problem(text)).toContain(message);
  });

  it.each([
    ['', 'cluster.json:1: '],
    ['[]', 'cluster.json:1: it must be an object with fields'],
    ['{\n"nodes": {,}}', 'cluster.json:2: no JSON: '],
    ['{"nodes": {\n"1": {"source": "a:1"},\n"1": {"source": "a:2"}}}', 'cluster.json:3: 1: it is defined twice'],
    ['{"nodes": {\n"1": {\n"source": 5}}}', 'cluster.json:3: nodes.1.source: 5 is not an address'],
  ])('with the JSON %j is refused with the location of the error', (text, message) => {
    expect(problem(text, 'cluster.json')).toContain(message);
  });

  const json = '{\n"nodes": {\n"1": {"source": "127.0.0.1:1"}}}\n';
  describe.each([
    ['a byte order mark', (text: string) => `\ufeff${text}`],
    ['CRLF', (text: string) => text.replaceAll('\n', '\r\n')],
    ['CR', (text: string) => text.replaceAll('\n', '\r')],
    ['UTF-16LE', (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['UTF-16BE', (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
  ])('saved with %s', (_how, save) => {
    it('gives the same cluster as plain UTF-8', () => {
      expect(read(save(toml), 'CLUSTER.TOML')).toEqual(wanted);
      for (const name of ['CLUSTER.JSON', 'cluster.json.txt']) expect(read(save(json), name)).toEqual(read(node));
    });

    it('has its errors reported at the right line', () => {
      expect(problem(save(`${node}destination = "a"\n\n# end\n`))).toContain('cluster.toml:3: nodes.1.destination');
      expect(problem(save(json.replace(':1"', '"')), 'cluster.json')).toContain('cluster.json:3: nodes.1.source');
    });
  });

  it('may have Latin-1 in a comment, and not in a value', () => {
    expect(read(Buffer.from(`# Göteborg\n${node}`, 'latin1'))).toEqual(read(node));
    expect(problem(Buffer.from(`${node}destination = "ö:1"`, 'latin1'))).toContain(':3: the line is not UTF-8');
  });

  it.each([
    ['cluster.toml', 'protocol = “abd”', ':1:12: invalid value; U+201C is a curly quote'],
    ['cluster.toml', 'protocol\u00a0= "abd"', 'U+00A0 is a no-break'],
    ['cluster.toml', '```toml', 'remove the Markdown code fence'],
    ['cluster.json', '```json\n{}', 'remove the Markdown code fence'],
    ['cluster.toml', '// note', 'a comment begins with "#"'],
    ['cluster.toml', Buffer.from('fffe000061000000', 'hex'), 'cluster.toml is UTF-32; save it as UTF-8'],
    ['cluster.toml', Buffer.from('\n# 上海', 'utf16le'), 'UTF-16 without a byte order mark'],
    ['cluster.json', '{“nodes”: {}}', 'U+201C is a curly quote'],
    ['cluster.json', '{"nodes": [1,\n]}', 'remove the trailing comma before "]"'],
    ['cluster.json', '// note\n{}', 'JSON has no comments'],
    ['cluster.json', "{'nodes': {}}", 'need double quotes'],
  ])('%s with %j is refused with the cause', (name, text, cause) => {
    expect(problem(text, name)).toContain(cause);
  });

  it('is refused if it is missing or larger than 256 KiB', () => {
    expect(() => readClusterFile(path.join(folder, 'none.toml'))).toThrow('cannot be read: ENOENT');
    expect(problem('#'.repeat(300_000))).toContain('is larger than 256 KiB');
  });
});

it.each([
  ['100ms', 100],
  ['1.5s', 1500],
  ['7', 7],
  [0, 0],
  ['1e3', undefined],
  ['', undefined],
  ['11s', undefined],
])('a delay of %j is %j ms', (text, ms) => {
  expect(parseDelay(text)).toBe(ms);
});
