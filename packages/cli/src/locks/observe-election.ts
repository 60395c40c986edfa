/**
 * Runs `elect NAME --observe`.
 */
import type { Client } from '@kvorum/client';
import { exitStatus } from '../exit-status.ts';
import { bytesToJson } from '../json-printer.ts';
import type { Foreground } from '../report.ts';
import { isWritten } from '../report.ts';
import { showBytes } from '../show-bytes.ts';

export async function observeElection(client: Client, name: Uint8Array, foreground: Foreground): Promise<number> {
  const { signal, print } = foreground;
  const head = { command: 'elect', ...bytesToJson('name', name) };
  for await (const leader of client.election(name).observe({ signal })) {
    if (leader === undefined) print({ json: { ...head, event: 'no-leader' }, notices: ['no leader'] });
    else {
      const { token, value } = leader;
      const json = { ...head, event: 'leader', token, ...bytesToJson('value', value) };
      print({ json, lines: [`${token}\t${showBytes(value)}`] });
    }
    if (!(await isWritten(foreground))) break;
  }
  return exitStatus.interrupted;
}
