/** The libraries that the checkout or the system has. ../install has those that need a project of their own. */
import { installedClients } from './support/installed-clients.ts';
import { testLibraries } from './support/library-tests.ts';
import { nodeLibraries } from './support/node-libraries.ts';

testLibraries([...Object.entries(nodeLibraries).map(([name, program]) => ({ name, program })), ...installedClients]);
