/** The app, for a page that adds to it. */
export type { AppProps, PanelProps } from './app.tsx';
export { App, mount } from './app.tsx';
export { Badge, NodeChip } from './badge.tsx';
