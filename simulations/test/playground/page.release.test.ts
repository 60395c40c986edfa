import { fileURLToPath } from 'node:url';
import { describePage } from '../report/chromium.ts';
import { testPlayground } from './page-tests.ts';

describePage('the playground', () =>
  testPlayground(fileURLToPath(new URL('../../../packages/kvorum/bin/kvorum.js', import.meta.url))),
);
