/** Collects the licenses of the third-party packages in a bundle. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/** The notices of software that a package contains and does not name. */
const OMITTED_NOTICES = { 'lua-redis-wasm': [new URL('lua-engine-notices.txt', import.meta.url)] };

export function writeLicenses(directory, chunks) {
  writeFileSync(path.join(directory, 'LICENSES'), licensesOf(chunks));
}

export function licensesOf(chunks) {
  const folders = chunks
    .flatMap(({ moduleIds = [] }) => moduleIds)
    .flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id.replaceAll(path.sep, '/')) ?? []);
  // Many packages have the same words, which appear once below all their names.
  const byWords = new Map();
  for (const { name, text } of [...new Set(folders)].sort().map(licenseOf)) {
    const words = text.trim().replace(/\s+/g, ' ');
    byWords.set(words, { text, names: [...(byWords.get(words)?.names ?? []), name] });
  }
  const licenses = Array.from(byWords.values(), ({ text, names }) => `${names.sort().join('\n')}\n\n${text}`).sort();
  return licenses.join(`\n${'-'.repeat(80)}\n\n`);
}

function licenseOf(folder) {
  const { name, version, license } = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8'));
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  const text = file === undefined ? `License: ${license}\n` : readFileSync(path.join(folder, file), 'utf8');
  const notices = readdirSync(folder).filter((each) => /^third.party.notices/i.test(each));
  const files = [...notices.map((each) => path.join(folder, each)), ...(OMITTED_NOTICES[name] ?? [])];
  const texts = [text, ...files.map((each) => readFileSync(each, 'utf8'))];
  return { name: `${name} ${version}`, text: texts.join('\n\n') };
}
