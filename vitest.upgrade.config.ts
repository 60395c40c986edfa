import { defineConfig } from 'vitest/config';

const conditions = ['kvorum-source'];

// `npm run test:upgrade`. These tests build an earlier release from git history, so `npm test` leaves them out.
export default defineConfig({
  ssr: { resolve: { conditions } },
  resolve: { conditions },
  test: { include: ['packages/*/test/upgrade/*.upgrade.ts'], testTimeout: 180_000, hookTimeout: 900_000 },
});
