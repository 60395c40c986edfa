import { Agent } from 'node:http';

const IDLE_MS = 5000;

/** The agent for requests to the local servers. `fetch` and the global agent may send even those to a proxy. */
export const directAgent = new Agent({ keepAlive: true, timeout: IDLE_MS });
