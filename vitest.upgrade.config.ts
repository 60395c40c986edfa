import { defineConfig } from 'vitest/config';

// `npm run test:upgrade`. These tests build an earlier release from git history, so `npm test` leaves them out.
export default defineConfig({
  test: {
    include: ['packages/*/test/upgrade/*.upgrade.ts'],
    // The files share one build of that release.
    fileParallelism: false,
    testTimeout: 400_000,
    hookTimeout: 900_000,
  },
});
