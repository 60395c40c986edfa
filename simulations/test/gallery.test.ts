/** Every run of the gallery has the events that its sentences describe. A scene throws if one is missing. */
import { describe, expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { scenes } from '../src/gallery/scenes.ts';

const PAGE_BYTES_MAX = 1_500_000;

describe('the gallery', () => {
  // The last scene is much shorter than the first.
  it.each(sampleOf(scenes.toReversed(), scenes.length))(
    '$name produces its three narrated events on a page under 1.5 MB',
    (scene) => {
      const { sentences, page } = scene.perform();
      expect(sentences).toHaveLength(3);
      expect(sentences.filter(({ fromUs, toUs }) => !(fromUs < toUs))).toEqual([]);
      expect(page().length).toBeLessThan(PAGE_BYTES_MAX);
    },
  );
});
