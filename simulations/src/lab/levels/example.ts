/** The example that `kvorum levels` runs without a file, and its text as a file. */
import { METADATA_PROTOCOL } from '@kvorum/common';
import type { ClientPlan, LevelsFile } from './levels-file.ts';

/** The example uses a level that can be checked for every protocol. */
export const example: LevelsFile = {
  servers: 3,
  protocol: METADATA_PROTOCOL,
  level: 'linearizable',
  clients: [writeThenRead(0, 0, 'red'), writeThenRead(1, 2, 'blue')],
};

export const EXAMPLE_INTRODUCTION = [
  'Built-in example: two clients on different servers write the key x at the same time.',
  'Each reads it back at once, and again after a pause.',
];

export const EXAMPLE_NEXT_STEPS = [
  'A weaker level has faster reads:',
  '  kvorum levels --level eventual',
  'See a violation, with an eventually consistent protocol on slow links:',
  '  kvorum levels --protocol last-writer-wins --delay "0,90,90;90,0,90;90,90,0"',
  'Save this example, edit its clients and requests, and run it:',
  '  kvorum levels --example > levels.json',
  '  kvorum levels levels.json',
];

/** The example as the text of a file, with one request per line. */
export function exampleText(): string {
  const clients = example.clients.map(
    ({ number, server, requests }) => `    {
      "client_number": ${number},
      "server_number": ${server},
      "requests": [
${requests.map((request) => `        ${JSON.stringify(request, null, 1).replaceAll(/\n */g, ' ')}`).join(',\n')}
      ]
    }`,
  );
  return `{
  "num_servers": ${example.servers},
  "consistency_level": "${example.level}",
  "clients": [
${clients.join(',\n')}
  ]
}`;
}

function writeThenRead(number: number, server: number, value: string): ClientPlan {
  const get = { type: 'get', key: 'x' } as const;
  return { number, server, requests: [{ type: 'set', key: 'x', value }, get, { type: 'sleep' }, get] };
}
