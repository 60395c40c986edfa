import { Page } from '@kvorum/dashboard';

/** The dashboard with the control panel, built from the folder `panel`. */
export function controlPage(): Page {
  return new Page(new URL('../dist/bundle/local-ui/', import.meta.url));
}
