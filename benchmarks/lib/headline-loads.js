/** The loads of the headline table. */

/** `outstanding` counts the calls in flight of all clients. */
export const loads = [
  { name: 'put, 16 clients, 1 in flight each', operation: 'put', connected: 16, outstanding: 16 },
  { name: 'put, 200 clients, 1 each', operation: 'put', connected: 200, outstanding: 200 },
  { name: 'put, 100 clients, 10 each', operation: 'put', connected: 100, outstanding: 1000 },
  { name: 'linearizable get, 200 clients, 1 each', operation: 'get', connected: 200, outstanding: 200 },
  { name: 'put, 1 client, 1,000 in flight', operation: 'put', connected: 1, outstanding: 1000 },
  { name: 'put, 1 client, 1 in flight', operation: 'put', connected: 1, outstanding: 1 },
  { name: 'linearizable get, 1 client, 1 in flight', operation: 'get', connected: 1, outstanding: 1 },
  { name: 'put of 4 KiB, 8 clients, 100 in all', operation: 'put', connected: 8, outstanding: 100, valueBytes: 4096 },
  { name: 'linearizable get, 1 client, 1,000 in flight', operation: 'get', connected: 1, outstanding: 1000 },
  { name: 'linearizable get, 16 clients, 1 each', operation: 'get', connected: 16, outstanding: 16 },
];
