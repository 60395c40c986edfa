/** The program of a Web Worker: answers each request with a frame. State: the timeline of the latest plan. */
import type { FrameRequest } from '../frame.ts';
import { Timeline } from '../timeline.ts';

let current: { readonly name: string; readonly timeline: Timeline } | undefined;

onmessage = ({ data: { plan, atMs, key } }: MessageEvent<FrameRequest>) => {
  const name = JSON.stringify(plan);
  // A timeline that has thrown is not used again.
  const timeline = current?.name === name ? current.timeline : new Timeline(plan);
  current = undefined;
  postMessage(timeline.frameAt(atMs, key));
  current = { name, timeline };
};
