import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { HOST, PORT_MAX, PortChooser } from '../src/ports.ts';

it('chooses no port twice, although nothing listens on the chosen ones', async () => {
  const chooser = new PortChooser();
  const ports: number[] = [];
  while (ports.length < 400) ports.push(await chooser.any());
  expect(new Set(ports).size).toBe(ports.length);
  expect(await chooser.preferably(ports[0]!, 1)).not.toEqual([ports[0]]);
});

it('keeps an exact port that is taken, and replaces a preferred one', async () => {
  const server = createServer().listen(0, HOST);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  expect(await new PortChooser().exactly(port)).toBe(port);
  expect(await new PortChooser().preferably(port, 1)).not.toContain(port);
  expect(await new PortChooser().preferably(PORT_MAX + 1, 1)).not.toContain(PORT_MAX + 1);
});

it.runIf(process.platform === 'linux')('keeps the system from giving a chosen port to another listener', async () => {
  const chooser = new PortChooser();
  const chosen = new Set<number>();
  while (chosen.size < 200) chosen.add(await chooser.any());
  for (let count = 0; count < 1000; count += 1) {
    await using other = createServer().listen(0, HOST);
    await once(other, 'listening');
    expect(chosen).not.toContain((other.address() as AddressInfo).port);
  }
});
