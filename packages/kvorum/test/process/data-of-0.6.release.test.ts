/** Real servers open the records that data directory 9 has added. */
import { readdirSync, readFileSync } from 'node:fs';
import type { Client } from '@kvorum/client';
import { mapKeyToBytes } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import { hiddenKinds, RETENTION_RECORDS } from '@kvorum/common/internal';
import { expect } from 'vitest';
import { unpack } from '@kvorum/test-support/fixture';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { it, served } from './support/stored-cluster.ts';

/** The end of the purged range, the sweep's four numbers, and the key of a retention record. */
const STORED_CURSOR = /purged\0.{4,16}\xff\0kvorum:tr\{purged0{10}\}/s;

it('keeps the backup record, and completes a purge from its stored retention cursor', async ({ at }) => {
  const expected = unpack('format-9-recovery', at('.'));
  for (const node of ['n1', 'n2', 'n3']) {
    const files = readdirSync(at(`${node}/state`)).map((file) => readFileSync(at(`${node}/state/${file}`), 'latin1'));
    expect(files.some((text) => STORED_CURSOR.test(text))).toBe(true);
  }
  const prepare = async (client: Client, [address]: readonly string[]): Promise<void> => {
    await expect.poll(() => client.count({ prefix: RETENTION_RECORDS.start }), { timeout: WAIT_MS_MAX }).toBe(1);
    expect(await client.count({ prefix: mapKeyToBytes(hiddenKinds.attachment) })).toBe(2);
    const { groups } = (await (await fetch(`http://${address}/status`)).json()) as NodeStatus;
    const { takenMs, everyMs } = groups?.find(({ backup }) => backup !== undefined)?.backup ?? {};
    expect({ takenMs, everyMs }).toMatchInlineSnapshot(`
      {
        "everyMs": 86400000,
        "takenMs": 1798827492091,
      }
    `);
  };
  expect(await served(at('.'), { prepare })).toEqual(expected);
});
