/** Exits with status 0 under `npx`, which runs `prepare` at every call in a checkout and should not rebuild it each time. */
process.exitCode = process.env.npm_command === 'exec' ? 0 : 1;
