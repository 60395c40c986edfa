/** Runs one load of the overload benchmark, so that its CPU time and its sockets are not the bystander's. */
import { loads } from './loads.js';

process.once('disconnect', () => process.exit());
process.once('message', async ({ name, access, seconds }) => {
  process.send(await loads[name](access, seconds), () => process.exit());
});
