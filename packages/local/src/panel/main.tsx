/** The entry point of the page that `kvorum local` serves. */
import { mount } from '@kvorum/dashboard/app';
import { ControlPanel } from './control-panel.tsx';

mount(document.body, { panel: ControlPanel });
