/** A program may pass all its settings as the options of a client. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { createClient } from '../src/index.ts';

const listener = createServer((socket) => socket.destroy());
await once(listener.listen(0, '127.0.0.1'), 'listening');
afterAll(() => listener.close());
const servers = `127.0.0.1:${listener.address().port}`;

it.each(['ttl', 'lock'])('a client ignores the setting %s with a warning, but a write refuses it', async (name) => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  await using client = createClient({ servers, [name]: true });
  expect(warn.mock.calls[0]?.[0]).toContain(`"${name}"`);
  await expect(client.put('key', 'value', { [name]: true })).rejects.toThrow(`there is no option ${name}`);
});

it('a client refuses the setting dryRun', () => {
  expect(() => createClient({ servers, dryRun: true })).toThrow('no dry run');
});
