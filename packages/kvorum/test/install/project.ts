/** A project outside the checkout, which installs Kvorum as a user does. */
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export interface Manifest {
  readonly folder: string;
  readonly name: string;
  readonly private?: boolean;
  readonly exports: Record<string, { readonly default?: string }>;
  readonly bin?: Record<string, string>;
  readonly types?: string;
  readonly publishConfig?: { readonly access: string };
}

export const root = path.resolve(fileURLToPath(import.meta.url), '../../../../..');
export const read = (...names: string[]) => readFileSync(path.join(...names), 'utf8');
export const { version } = JSON.parse(read(root, 'lerna.json')) as { version: string };

/** The packages that can be published. */
export const packages = readdirSync(path.join(root, 'packages'))
  .map((name) => path.join(root, 'packages', name))
  .map((folder) => ({ ...(JSON.parse(read(folder, 'package.json')) as Manifest), folder }))
  .filter((manifest) => manifest.private !== true);

/** Where `npm run pack:all` writes the package. */
export const tarball = (name: string) =>
  path.join(root, 'release', `${name.replace('@kvorum/', 'kvorum-')}-${version}.tgz`);

export async function run(cwd: string, program: string, args: readonly string[], input?: string): Promise<string> {
  // Vitest's NODE_PATH would let an installed package find its missing dependencies in the checkout.
  const running = promisify(execFile)(program, args, { cwd, env: { ...process.env, NODE_PATH: '' } });
  running.child.stdin?.end(input);
  return (await running).stdout;
}

export async function install(project: string, ...args: string[]): Promise<void> {
  mkdirSync(project);
  writeFileSync(path.join(project, 'package.json'), '{ "private": true }');
  await run(project, 'npm', ['install', '--no-audit', '--no-fund', '--prefer-offline', ...args]);
}

export async function compile(project: string, ...args: string[]): Promise<void> {
  const tsc = path.join(root, 'node_modules/typescript/bin/tsc');
  await run(project, process.execPath, [tsc, ...args]).catch(({ stdout }: { stdout: string }) => {
    throw new Error(`tsc ${args.join(' ')}:\n${stdout}`);
  });
}
