/** The app, for a page that adds to it. */
export { App } from './app.tsx';
