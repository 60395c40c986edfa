import { fileURLToPath } from 'node:url';
import { describePage } from '@kvorum/test-support/browser/chromium';
import { testPlayground } from '@kvorum/test-support/browser/page-tests';

describePage('the playground', () =>
  testPlayground(fileURLToPath(new URL('../../../packages/kvorum/bin/kvorum.js', import.meta.url))),
);
