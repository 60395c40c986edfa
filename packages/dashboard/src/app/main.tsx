/** The entry point of the page that a node serves. */
import { mount } from './app.tsx';

mount(document.body);
