/** The app, for a page that adds to it. */
export type { AppProps, PanelProps } from './app.tsx';
export { App, mount } from './app.tsx';
export { Badge, hueOf, NodeChip } from './badge.tsx';
export { storedItem } from './stored-item.ts';
export { useTheme } from './use-theme.ts';
