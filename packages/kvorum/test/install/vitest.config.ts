import { defineConfig } from 'vitest/config';

/** `npm run check:install`. It is apart from `npm test` because it needs the registry. */
export default defineConfig({
  test: { include: ['packages/kvorum/test/install/*.check.ts'], testTimeout: 300_000, hookTimeout: 900_000 },
});
