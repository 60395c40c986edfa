/** Turns a repository's Markdown into HTML with VitePress, and checks the links of the result. */
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Settings } from './config.ts';
import { deadLinksOf } from './dead-links.ts';
import type { Folders } from './folders.ts';
import { ICON, SITE } from './folders.ts';
import { collectFiles, writeFiles } from './pages.ts';
import { sidebarOf } from './sidebar.ts';

const VITEPRESS = path.join(SITE, 'node_modules/vitepress/bin/vitepress.js');

/** The library reference and the playground must be in `folders.assets` already. Throws if a link is dead. */
export function renderSite(repository: string, folders: Folders, base: string): void {
  const sidebar = sidebarOf(repository);
  const files = collectFiles(repository);
  files.set('.vitepress/config.js', configModuleOf({ base, sidebar, outDir: folders.html }));
  writeFiles(folders.pages, files);
  cpSync(path.join(SITE, 'style.css'), path.join(folders.assets, 'style.css'));
  cpSync(ICON, path.join(folders.assets, 'icon.svg'));

  rmSync(folders.html, { recursive: true, force: true });
  execFileSync(process.execPath, [VITEPRESS, 'build', folders.pages], { cwd: SITE, stdio: 'inherit' });
  writeFileSync(folders.baseFile, base);

  const dead = deadLinksOf(folders.html, base);
  if (dead.length > 0) throw new Error(`these links lead nowhere:\n${dead.join('\n')}`);
}

function configModuleOf(settings: Settings): string {
  return `import { configOf } from ${JSON.stringify(path.join(SITE, 'dist/scripts/config.js'))};
export default configOf(${JSON.stringify(settings)});
`;
}
