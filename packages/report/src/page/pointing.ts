/** Shows a tooltip for the message or fault under the pointer, and highlights the message's arrow. */
import { oncePerFrame, secondsText, steer } from './canvas.ts';
import type { Diagram } from './diagram.ts';
import type { MessageTable } from './message-table.ts';
import type { PageData } from './page-data.ts';
import type { TimeWindow } from './time-window.ts';
import { hideTooltip, messageLines, showTooltip } from './tooltip.ts';

export interface Explained {
  readonly data: PageData;
  readonly table: MessageTable;
  readonly redraw: () => void;
  /** Called with the pointer's x coordinate, or with undefined when the pointer leaves the diagram. */
  readonly onPoint: (x: number | undefined) => void;
}

export function explain(diagram: Diagram, time: TimeWindow, { data, table, redraw, onPoint }: Explained): void {
  const { canvas, scale } = diagram;
  let pointed: number | undefined;
  const tell = oncePerFrame(() => onPoint(pointed));
  const hover = (index: number): void => {
    if (index === diagram.hovered) return;
    diagram.hovered = index;
    redraw();
  };
  const point = (event: MouseEvent): void => {
    const index = diagram.messageAt(event.offsetX, event.offsetY);
    const fault = diagram.faultAt(event.offsetX, event.offsetY);
    pointed = Math.max(event.offsetX, scale.left);
    tell();
    hover(index);
    if (index >= 0) {
      showTooltip(event.clientX, event.clientY, messageLines(data, table, index, diagram.filter.group));
    } else if (fault !== undefined) {
      const times = `${secondsText(fault.fromUs, 100)} to ${secondsText(fault.toUs, 100)}`;
      showTooltip(event.clientX, event.clientY, [fault.text, times]);
    } else hideTooltip();
  };
  // A finger cannot hover, so a tap points too.
  steer(canvas, time, scale, point);
  canvas.addEventListener('pointermove', (event) => {
    if (event.pointerType !== 'touch') point(event);
  });
  window.addEventListener('scroll', hideTooltip);
  canvas.addEventListener('pointerleave', () => {
    pointed = undefined;
    hideTooltip();
    hover(-1);
    tell();
  });
}
