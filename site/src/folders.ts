/** Where the site's files are. Everything that a build writes is below site/dist, which Git and the linters ignore. */
import path from 'node:path';
import { fileURLToPath } from 'node:url';

export const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));
export const SITE = path.join(REPOSITORY, 'site');
export const ICON = path.join(REPOSITORY, 'packages/dashboard/src/app/icon.svg');

export interface Folders {
  /** The Markdown that VitePress reads. */
  readonly pages: string;
  /** The files that VitePress copies unchanged. */
  readonly assets: string;
  /** The finished site. */
  readonly html: string;
  /** A file that holds the base path of the finished site. */
  readonly baseFile: string;
}

/** `folder` must be below site/, because the pages import its packages. */
export function foldersIn(folder = path.join(SITE, 'dist')): Folders {
  return {
    pages: path.join(folder, 'pages'),
    assets: path.join(folder, 'pages', 'public'),
    html: path.join(folder, 'html'),
    baseFile: path.join(folder, 'base.txt'),
  };
}
