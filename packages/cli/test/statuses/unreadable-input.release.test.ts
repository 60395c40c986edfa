/** An input that fails after the command has begun to write. */
import type { FileHandle } from 'node:fs/promises';
import { open, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { newClient, start } from '@kvorum/test-support/cli/cluster-session';
import { systemError } from '@kvorum/test-support/system-error';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

afterEach(() => void vi.restoreAllMocks());

test.each(['restore', 'import'])(
  '%s exits with 4 if a read fails after the first keys are written',
  async (command) => {
    const [source, client] = await Promise.all([newClient(), newClient()]);
    const file = path.join(temporaryDirectory(), 'input');
    for (let key = 0; key < 8; key += 1) await source.put(`k${key}`, 'v'.repeat(600_000));
    await writeFile(
      file,
      command === 'restore' ? source.backup() : (await start(['export'], { client: source }).done).out,
    );

    const handle = await open(file);
    await handle.close();
    const prototype = Object.getPrototypeOf(handle) as FileHandle;
    const { read } = prototype;
    // A restore refuses other calls, so only the reply to a write shows that keys are written.
    const { core } = client.context();
    const submit = core.submit.bind(core);
    let hasWritten = false;
    vi.spyOn(core, 'submit').mockImplementation((operation, timeoutMs, done, ...rest) => {
      const noting = (...outcome) => {
        hasWritten ||= operation.key?.length > 0 && !['get', 'scan'].includes(operation.type);
        done(...outcome);
      };
      return submit(operation, timeoutMs, noting, ...rest);
    });
    vi.spyOn(prototype, 'read').mockImplementation(async function (this: FileHandle, ...args) {
      if (
        await client.count().then(
          (count) => count > 0,
          () => hasWritten,
        )
      )
        throw systemError('EIO', 'read');
      return read.apply(this, args);
    });

    const { status, err } = await start([command, file], { client }).done;
    expect(err).toMatch(new RegExp(`EIO.*run the ${command} again`));
    expect(status).toBe(4);
  },
);
