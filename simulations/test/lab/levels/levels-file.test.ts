/** The format of a levels file. An invalid file is refused with its line, its field and the allowed values. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { LevelsFile } from '../../../src/lab/levels/levels-file.ts';
import { readLevelsFile } from '../../../src/lab/levels/levels-file.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-levels-file-'));
const file = path.join(folder, 'levels.json');
afterAll(() => rmSync(folder, { recursive: true }));

function read(content: unknown, protocol?: string): LevelsFile {
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content, null, 2));
  return readLevelsFile(file, { protocol });
}

const client = { client_number: 1, server_number: 0, requests: [] };
const right = { num_servers: 1, consistency_level: 'linearizable', clients: [client] };
const withRequest = (request: unknown): unknown => ({ ...right, clients: [{ ...client, requests: [request] }] });

it('a levels file accepts aliases for its level, fields and request types', () => {
  const { clients, ...rest } = read({
    num_servers: 2,
    consistency_level: 'linearizability',
    port_number: { 0: [3000, 3001, 3002], 1: [3003, 3004, 3005] },
    clients: [
      {
        client_number: 7,
        requests: [
          { request_type: 'write', key: 'a', value: 'one' },
          { type: 'set', key: 'a', value: 2 },
          { type: 'sleep' },
          { request_type: 'read', key: 'a' },
          { type: 'get', key: 'a', value: null },
        ],
        server_number: 1,
      },
    ],
  });
  expect(rest).toEqual({ servers: 2, protocol: 'sequence-paxos', level: 'linearizable' });
  const set = { type: 'set', key: 'a' };
  const get = { type: 'get', key: 'a' };
  const requests = [{ ...set, value: 'one' }, { ...set, value: '2' }, { type: 'sleep' }, get, get];
  expect(clients).toEqual([{ number: 7, server: 1, requests }]);
});

it("the caller's protocol overrides the one in the levels file", () => {
  expect(read({ ...right, protocol: 'broadcast' }).protocol).toBe('broadcast');
  expect(read({ ...right, protocol: 'broadcast' }, 'abd').protocol).toBe('abd');
});

it.each([
  [':1: no JSON: remove the trailing comma before "}"', '{"num_servers": 1,}'],
  [': servers: there is no such field; the fields are num_servers, consistency_level', { ...right, servers: 3 }],
  [':2: num_servers: it is 0; it takes a whole number from 1 to 9', { ...right, num_servers: 0 }],
  [': protocol: there is no protocol "zab"; choose one of sequence-paxos, raft', { ...right, protocol: 'zab' }],
  [
    ': consistency_level: it is missing; with sequence-paxos, choose one of linear',
    { ...right, consistency_level: undefined },
  ],
  [
    ':3: consistency_level: it is "strict"; with sequence-paxos, choose one of li',
    { ...right, consistency_level: 'strict' },
  ],
  [
    'it is "bounded"; with sequence-paxos, choose one of linearizable, linearizable:any, bounded:MS',
    { ...right, consistency_level: 'bounded' },
  ],
  [
    ':3: consistency_level: it is "session"; with abd, choose one of linearizable, sequential, eventual',
    { ...right, consistency_level: 'session', protocol: 'abd' },
  ],
  [':4: clients: it must be a list', { ...right, clients: {} }],
  [':4: clients: it takes 1 to 100', { ...right, clients: [] }],
  [':11: clients[1].client_number: there is a client 1 already', { ...right, clients: [client, client] }],
  [':5: clients[0]: it must be a table or an object', { ...right, clients: [3] }],
  [
    ':7: clients[0].server_number: it is 1; it takes a whole number from 0 to 0',
    { ...right, clients: [{ ...client, server_number: 1 }] },
  ],
  [':5: clients[0].requests: it must be a list', { ...right, clients: [{ ...client, requests: undefined }] }],
  [
    ':10: clients[0].requests[0].request_type: it is "put"; choose one of set, write, get, read, sleep',
    withRequest({ request_type: 'put', key: 'a' }),
  ],
  [': clients[0].requests[0].type: it is "toString"; choose one of set', withRequest({ type: 'toString' })],
  [':9: clients[0].requests[0].request_type: it is missing; choose one of set', withRequest({ key: 'a' })],
  [': clients[0].requests[0].key: it is missing; it takes a text or a number', withRequest({ type: 'get' })],
  [': clients[0].requests[0].key: it has 0 bytes, and may have 1 to 1024', withRequest({ type: 'get', key: '' })],
  [': clients[0].requests[0].value: it is missing; it takes a text', withRequest({ type: 'set', key: 'a' })],
  [':12: clients[0].requests[0].value: it is []; it takes a text', withRequest({ type: 'set', key: 'a', value: [] })],
])('an invalid levels file is refused: %s', (message, content) => {
  expect(() => read(content)).toThrow(message);
});

it('a levels file may have 100 clients, but not 101', () => {
  const clients = Array.from({ length: 101 }, (_, place) => ({ ...client, client_number: place }));
  expect(() => read({ ...right, clients })).toThrow(': clients: it takes 1 to 100');
  expect(read({ ...right, clients: clients.slice(1) }).clients).toHaveLength(100);
});
