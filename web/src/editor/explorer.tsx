// The panel at the left of the editor, with the tree of objects or the saved queries.
import { useState } from 'preact/hooks';
import { persistent } from '../lib/store';
import { Segments } from '../ui/controls';
import { Objects } from './objects';
import { SavedQueries } from './saved';

/** Here the panel covers the editor (style/explorer.css). */
const narrow = matchMedia('(max-width: 760px)');

export const showsExplorer = persistent('localStorage', 'explorer', innerWidth > 1000);

function uncover(): void {
  if (narrow.matches) showsExplorer.set(false);
}
narrow.addEventListener('change', uncover);

const PARTS = [
  ['objects', 'Objects'],
  ['saved', 'Saved'],
] as const;

export function Explorer({ onInsert }: { onInsert: (sql: string) => void }) {
  const [part, setPart] = useState<'objects' | 'saved'>('objects');
  const insert = (sql: string) => {
    onInsert(sql);
    uncover();
  };
  return (
    <aside class="editor-explorer" aria-label="Explorer">
      <Segments label="List" options={PARTS} value={part} onChange={setPart} />
      {part === 'objects' ? <Objects onInsert={insert} /> : <SavedQueries onOpen={uncover} />}
    </aside>
  );
}
