/** The folders that lead to the prefix, each of which opens. */
import type { JSX } from 'preact';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { fromText } from './bytes.ts';

/** Only the innermost folders are shown. */
const FOLDERS_MAX = 8;

interface Props {
  /** Outermost first. */
  readonly folders: readonly Bytes[];
  readonly onOpen: (prefix: Bytes) => void;
}

export function FolderPath({ folders, onOpen }: Props): JSX.Element {
  const buttons = folders.map((folder, depth) => (
    <button key={depth} class="link" onClick={() => onOpen(folder)}>
      <BytesText bytes={folder.subarray(folders[depth - 1]?.length)} lengthMax={24} />
    </button>
  ));
  return (
    <>
      <button class="link" onClick={() => onOpen(fromText(''))}>
        All keys
      </button>
      {folders.length > FOLDERS_MAX && '…'}
      {buttons.slice(-FOLDERS_MAX)}
    </>
  );
}
