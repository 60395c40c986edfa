/** The entry point of the page that a node serves. */
import { render } from 'preact';
import { App } from './app.tsx';

render(<App />, document.body);
