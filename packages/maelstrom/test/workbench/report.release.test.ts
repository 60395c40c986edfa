/** The report page of a run. If a browser is installed, the page is also opened in it. */
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describePage, open, ReportBrowser } from '@kvorum/test-support/browser/chromium';
import { sampleOf } from '@kvorum/test-support/sample';
import type { MaelstromNode } from '../../src/index.ts';
import { loadProgram } from '../../src/programs/index.ts';
import { describe as textOfOperation, firstTimeIn } from '../../src/workbench/history.ts';
import type { Span } from '../../src/workbench/report-window.ts';
import { reportOf } from '../../src/workbench/report.ts';
import type { RunOptions } from '../../src/workbench/run.ts';
import { RunRecorder, textOf } from '../../src/workbench/run-recorder.ts';
import { summarise } from '../../src/workbench/summary.ts';
import type { Workload } from '../../src/workbench/workload.ts';
import { workloads } from '../../src/workbench/workloads/index.ts';
import * as broken from './broken-nodes.ts';
import { simulate, usual } from './simulate.ts';

const PAGE_BYTES_MAX = 1_500_000;

interface Drawn {
  readonly about: { readonly fromUs: number; readonly toUs: number; readonly simulatedUs: number };
  readonly verdicts: readonly { readonly passed?: boolean }[];
  readonly nodes: readonly { readonly name: string }[];
  readonly kinds: readonly string[];
  readonly parts: readonly (readonly [kind: number, group: number, text: string])[];
  readonly messages: { readonly from: readonly number[] };
  readonly faults: readonly { readonly text: string; readonly links: readonly unknown[] }[];
  readonly keys: readonly { readonly verdict: string; readonly operations: readonly unknown[] }[];
  readonly opening: { readonly fromUs: number; readonly toUs: number; readonly why: string };
}

async function pageOf(
  name: string,
  setUp: (node: MaelstromNode) => void,
  changes: Partial<RunOptions> = {},
  span?: Span,
): Promise<string> {
  const workload = workloads[name] as Workload;
  const options = { ...usual, ...changes };
  const recorder = new RunRecorder(options.nodes);
  const result = await simulate(workload, setUp, options, recorder);
  const { operations } = result;
  const summary = summarise(workload, result);
  return reportOf({ name, workload, options, isSimulated: true, replay: 'again', operations, summary, recorder }, span);
}

function dataOf(page: string): Drawn {
  const [, packed = ''] = /<script type="application\/gzip" id="data">(.*?)<\/script>/s.exec(page) ?? [];
  return JSON.parse(gunzipSync(Buffer.from(packed, 'base64')).toString()) as Drawn;
}

it("the report shows the nodes, messages, partitions and each key's verdict", async () => {
  const data = dataOf(await pageOf('lin-kv', await loadProgram('lin-kv', [])));
  expect(data.nodes.map(({ name }) => name)).toEqual(['n0', 'n1', 'n2']);
  expect(new Set(data.parts.map(([kind]) => data.kinds[kind]))).toEqual(new Set(['request', 'reply', 'message']));
  expect(data.parts.map(([, , text]) => text)).toEqual(expect.arrayContaining(['read key 0', 'write_ok']));
  expect(data.opening.why).toBe('the first partition');
  expect(data.faults[0]?.links.length).toBeGreaterThan(0);
  expect(data.keys).toMatchObject([{ verdict: 'linearizable' }]);
  expect(data.verdicts).toMatchObject([{ passed: true }]);
});

it('the report opens at the first linearizability violation', { tags: 'release' }, async () => {
  const [setUp] = Object.values(broken.linKv);
  const data = dataOf(await pageOf('lin-kv', setUp as (node: MaelstromNode) => void));
  expect(data.opening.why).toBe('the first problem');
  expect(data.keys.map(({ verdict }) => verdict)).toContain('violation');
  expect(data.verdicts).toMatchObject([{ passed: false }]);
});

it('the report of a busy nine-node run stays under 1.5 MB', { tags: 'release' }, async () => {
  const nodes = Array.from({ length: 9 }, (_, node) => `n${node}`);
  const page = await pageOf('lin-kv', await loadProgram('lin-kv', []), {
    nodes,
    workers: 36,
    rate: 1000,
    timeLimitMs: 1500,
  });
  const data = dataOf(page);
  expect(data.messages.from.length).toBeGreaterThan(1000);
  expect(page.length).toBeLessThan(PAGE_BYTES_MAX);
});

it('the report covers the requested time window and shows services as nodes', { tags: 'release' }, async () => {
  const setUp = (node: MaelstromNode): void => {
    node.handle('echo', async ({ echo }) => {
      await node.rpc('lin-tso', { type: 'ts' });
      return { type: 'echo_ok', echo };
    });
  };
  const { about, nodes } = dataOf(await pageOf('echo', setUp, {}, { fromMs: 2000, toMs: 3500 }));
  expect(about).toMatchObject({ fromUs: 2_000_000, toUs: 3_500_000 });
  expect(nodes.at(-1)).toMatchObject({ name: 'lin-tso' });
});

it('firstTimeIn extracts the invocation time from the text of a problem', () => {
  const times = { invokedMs: 1204, endedMs: 1207.5, isFinal: false };
  const operation = {
    process: 3,
    node: 'n1',
    f: 'read',
    value: 1,
    outcome: 'ok',
    result: 2,
    error: undefined,
  } as const;
  expect(firstTimeIn(`it is lost: ${textOfOperation({ ...operation, ...times })}`)).toBe(1204);
  expect(firstTimeIn('no read was ever answered with ok')).toBeUndefined();
});

it('textOf summarizes a message and abbreviates long arrays', () => {
  const body = { type: 'write', msg_id: 3, key: 'k', value: [1, { a: null }] };
  expect(textOf(body)).toBe('write key "k", value [1, {a: null}]');
  const numbers = Array.from({ length: 1000 }, (_, i) => i);
  expect(textOf({ type: 'read_ok', in_reply_to: 1, value: numbers })).toBe('read_ok value [0, 1, 2, 3, … 1000 in all]');
});

describePage('the page of a run without elections', () => {
  let browser: ReportBrowser | undefined;
  beforeAll(async () => {
    browser = await ReportBrowser.launch();
    // A browser starts slowly on a busy machine.
  }, 60_000);
  afterAll(() => browser?.close());

  it.each(sampleOf(['lin-kv', 'broadcast'], 2))(
    'opens without browser errors and does not mention elections: %s',
    async (name) => {
      const page = await open(browser, await pageOf(name, await loadProgram(name, [])));
      expect(page.complaints).toEqual([]);
      const seen = await page.ask<string>('document.body.innerText');
      expect(seen).toContain('Between nodes, or to a service');
      expect(seen).not.toMatch(/election|ballot|leader|group|heartbeat/i);
      expect(seen.includes('Operations on one key')).toBe(name === 'lin-kv');
      expect((await page.figures()).arrows).toBeGreaterThan(10);
      await page.close();
    },
  );
});
