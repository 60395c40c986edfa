/** The gallery's index page. */
import { fragmentOf } from '@kvorum/report';
import { escapeHtml } from '../lab/page.ts';
import type { Scene, Sentence } from './scenes.ts';

export interface Shown {
  readonly scene: Scene;
  readonly sentences: readonly Sentence[];
}

/** Each sentence links to the time in the run that it describes. */
export function galleryPage(shown: readonly Shown[]): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Kvorum: runs worth looking at</title>
<style>
body { background: #fff; color: #1d2733; font: 15px/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 86rem; padding: 0 1.2rem; }
h1 { font-size: 1.5rem; margin: 0; } h2 { font-size: 1.1rem; margin: 0 0 .4rem; }
main { display: grid; gap: 1.2rem; grid-template-columns: repeat(auto-fit, minmax(24rem, 1fr)); margin-top: 1.5rem; }
article { border: 1px solid #dde2e7; border-radius: 6px; padding: 1rem 1.2rem; }
ol { margin: 0; padding-left: 1.2rem; } li { margin-bottom: .45rem; }
li a { color: inherit; text-decoration-color: #aab4bf; text-underline-offset: 3px; } a:hover { color: #4c3fb1; }
h2 a { color: #4c3fb1; text-decoration: none; }
</style>
<h1>Runs worth looking at</h1>
<p>Each sentence leads to the moment that it tells of. There, the space bar plays the run.</p>
<main>
${shown.map(card).join('\n')}
</main>
</html>
`;
}

function card({ scene: { name, title }, sentences }: Shown): string {
  const items = sentences.map(
    (sentence) => `<li><a href="${name}.html${escapeHtml(fragmentOf(sentence))}">${escapeHtml(sentence.text)}</a></li>`,
  );
  return `<article><h2><a href="${name}.html">${escapeHtml(title)}</a></h2><ol>${items.join('')}</ol></article>`;
}
