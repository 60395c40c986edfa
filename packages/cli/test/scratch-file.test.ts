import { expect, onTestFinished, test, vi } from 'vitest';
import { ScratchFile } from '../src/scratch/scratch-file.ts';
import { openSpoolFile } from '../src/scratch/spool.ts';

test('any range reads back as it was appended, while the disk holds no plain text', async () => {
  const sample = await openSpoolFile();
  await sample.close();
  const writes = vi.spyOn(Object.getPrototypeOf(sample) as typeof sample, 'writeFile');
  const file = new ScratchFile();
  onTestFinished(async () => {
    writes.mockRestore();
    await file.close();
  });
  const parts = Array.from({ length: 20 }, (_, at) => `secret ${at}`.repeat(3 * at));
  for (const part of parts) await file.append(Buffer.from(part));
  const text = parts.join('');
  for (let at = 0; at + 40 < text.length; at += 37) expect(file.read(at, 40).toString()).toBe(text.slice(at, at + 40));

  const { buffer, bytesRead } = await (writes.mock.contexts[0] as typeof sample).read({ position: 0 });
  expect(bytesRead).toBe(text.length);
  expect(buffer.includes('secret')).toBe(false);
});
