/** `npm run gallery`: performs the gallery's runs, and writes a page for each and an index. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { terminalOutput } from '../cli/console.ts';
import { galleryPage } from './gallery-page.ts';
import { scenes } from './scenes.ts';

const command = new Command('gallery')
  .description('Writes a page for each run that is worth looking at, and index.html, which leads to them.')
  .argument('[directory]', 'where to', 'gallery')
  .allowExcessArguments(false)
  .parse();
const [directory = ''] = command.processedArgs as string[];
const output = terminalOutput();

try {
  if (!existsSync(directory)) mkdirSync(directory);
  const shown = scenes.map((scene) => {
    output.progress.update(() => scene.title);
    const { sentences, page } = scene.perform();
    writeFileSync(path.join(directory, `${scene.name}.html`), page());
    return { scene, sentences };
  });
  const index = path.join(directory, 'index.html');
  writeFileSync(index, galleryPage(shown));
  output.progress.end();
  output.print([`wrote ${index}, and ${shown.length} runs beside it`]);
} catch (error) {
  if ((error as NodeJS.ErrnoException).code === undefined) throw error;
  command.error(`error: the pages cannot be written: ${(error as Error).message}`);
}
