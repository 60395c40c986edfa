/**
 * The program `kvorum security enforce`.
 */
import type { Command } from 'commander';
import type { RunAction } from '../cluster/admin-program.ts';
import { runAdminProgram } from '../cluster/admin-program.ts';
import type { ClusterCommandContext } from '../cluster/run-command.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';

const moreHelp = `
Run it when every node has been restarted with --security-dir, and every client has a token. It needs the role admin, and
cannot be undone: nodes close plaintext and anonymous connections, and refuse to start without certificates. Repeating it is safe.

Exit status: 0 success; 1 usage error, or the request is refused; 2 a node does not answer or has no certificates yet; 4 the outcome
is unknown, so repeat the command; 5 access denied.

Example:
  kvorum security enforce -s db1:45678 --ca-file certs/ca.crt --token-file certs/admin.token
`;

export function enforceMain(argv: readonly string[]): Promise<number> {
  const description = 'Makes a running cluster require TLS and credentials, permanently.';
  return runAdminProgram({ name: 'kvorum security enforce', description, moreHelp, addCommands }, argv);
}

function addCommands(program: Command, run: RunAction): void {
  program.action(() => run(enforce, 'Repeating the command is safe.'));
}

export async function enforce({ client, output, signal }: ClusterCommandContext): Promise<Report> {
  const { changed } = await client.cluster.enforceSecurity({ signal });
  const line = ok(output, `security is ${changed ? 'now' : 'already'} enforced`);
  return { json: { command: 'security enforce', changed }, lines: [line], hasWritten: changed };
}
