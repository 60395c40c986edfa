/** Runs the server from its compiled modules, as an installed `@kvorum/server` does. */
import { main } from '@kvorum/server/dist/main.js';

await main();
