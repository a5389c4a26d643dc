// CodeMirror, set up for SQL.
//
// It lives in a shadow root: there it installs its styles as a constructed style sheet, which the content security
// policy allows, while in the document it would need an inline style element.
import { acceptCompletion, autocompletion, completionKeymap } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap, insertNewline } from '@codemirror/commands';
import { bracketMatching, HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { EditorSelection, EditorState, StateEffect, StateField } from '@codemirror/state';
import {
  Decoration,
  type DecorationSet,
  drawSelection,
  EditorView,
  keymap,
  lineNumbers,
  placeholder,
} from '@codemirror/view';
import { tags } from '@lezer/highlight';
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { useKept } from '../lib/kept';
import { type Span, statementAt } from '../lib/sql';
import { sqlLanguage } from './completion';
import type { Session } from './session';

const COLOURS = HighlightStyle.define([
  { tag: [tags.keyword, tags.bool, tags.null], color: 'var(--sql-keyword)' },
  { tag: tags.string, color: 'var(--sql-string)' },
  { tag: tags.special(tags.string), color: 'var(--text)' },
  { tag: tags.number, color: 'var(--sql-number)' },
  { tag: [tags.typeName, tags.standard(tags.name)], color: 'var(--sql-type)' },
  { tag: tags.comment, color: 'var(--muted)' },
]);

const THEME = EditorView.theme({
  '&': { height: '100%', fontSize: '13px' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '21px', scrollbarWidth: 'thin' },
  '.cm-content': { padding: '12px 0' },
  '.cm-line': { padding: '0 16px 0 12px' },
  '.cm-gutters': { background: 'var(--surface)', color: 'var(--faint)', border: 'none' },
  '.cm-lineNumbers .cm-gutterElement': { padding: '0 10px 0 16px', minWidth: '42px' },
  '.cm-cursor': { borderLeft: '2px solid var(--accent)' },
  '.cm-selectionBackground, &.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground': {
    background: 'var(--selection)',
  },
  '&.cm-focused .cm-matchingBracket': { background: 'var(--selection)' },
  '.cm-placeholder': { color: 'var(--muted)' },
  '.cm-statement': { boxShadow: 'inset 2px 0 var(--accent)' },
  '.cm-failed': { textDecoration: 'underline wavy var(--bad)', textUnderlineOffset: '4px' },
  '.cm-tooltip': {
    background: 'var(--raised)',
    border: '1px solid var(--border-strong)',
    borderRadius: '8px',
    boxShadow: 'var(--shadow-high)',
    padding: '4px',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': { fontFamily: 'var(--mono)', maxHeight: '16em' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': {
    display: 'flex',
    gap: '24px',
    padding: '4px 8px',
    borderRadius: '5px',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li[aria-selected]': { background: 'var(--selection)', color: 'inherit' },
  '.cm-tooltip-autocomplete::after': {
    content: '"Tab completes"',
    display: 'block',
    padding: '4px 8px 2px',
    font: '11px var(--sans)',
    color: 'var(--muted)',
  },
  '.cm-completionMatchedText': { textDecoration: 'none', color: 'var(--accent-text)' },
  '.cm-completionDetail': { marginLeft: 'auto', font: '12px var(--sans)', color: 'var(--muted)' },
});

const markFailure = StateEffect.define<Span | undefined>();
const FAILED = Decoration.mark({ class: 'cm-failed' });

/** The underline at an error's position, until the text changes. */
const failure = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update(marks, transaction) {
    for (const effect of transaction.effects) {
      if (effect.is(markFailure))
        return Decoration.set(effect.value ? FAILED.range(effect.value.from, effect.value.to) : []);
    }
    return transaction.docChanged ? Decoration.none : marks;
  },
  provide: (field) => EditorView.decorations.from(field),
});

export function showFailure(view: EditorView, span: Span | undefined): void {
  view.dispatch({ effects: [markFailure.of(span), ...(span ? [EditorView.scrollIntoView(span.from)] : [])] });
}

const IN_STATEMENT = Decoration.line({ class: 'cm-statement' });
const MARKED_CHARS_MAX = 100_000;

/** A bar beside the lines that "Run" would run. */
const statementBar = EditorView.decorations.compute(['doc', 'selection'], ({ doc, selection }) => {
  const span =
    selection.main.empty && doc.length < MARKED_CHARS_MAX && statementAt(doc.toString(), selection.main.head);
  if (!span) return Decoration.none;
  const first = doc.lineAt(span.from).number;
  const length = doc.lineAt(span.to).number - first + 1;
  return Decoration.set(Array.from({ length }, (_, i) => IN_STATEMENT.range(doc.line(first + i).from)));
});

// The text is what was typed: only Tab or a click takes a completion, and no bracket or indentation is added.
const KEYS = keymap.of([
  { key: 'Enter', run: insertNewline, shift: insertNewline },
  { key: 'Tab', run: acceptCompletion },
  ...completionKeymap,
  ...defaultKeymap,
  ...historyKeymap,
]);

/**
 * Replaces a selection without the browser's own editing. When Chromium replaces a line with thousands of highlighted
 * tokens, it takes minutes and gigabytes.
 */
const TYPING_OVER = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== 'insertText' || data === null || view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true });
    return true;
  },
  compositionstart(_, view) {
    if (!view.state.selection.main.empty) view.dispatch(view.state.replaceSelection(''), { userEvent: 'input.type' });
  },
});

/** Puts a name at the cursor, apart from a word before it. */
export function insertName(view: EditorView, sql: string): void {
  const { from } = view.state.selection.main;
  const gap = /[^\s.(]/.test(view.state.sliceDoc(Math.max(0, from - 1), from)) ? ' ' : '';
  view.dispatch(view.state.replaceSelection(gap + sql), { scrollIntoView: true });
  view.focus();
}

/** The ends of a selection, as offsets in the text. `head` is the cursor. */
export interface Cursor {
  anchor: number;
  head: number;
}

interface Props {
  /** The text and the cursor at first. */
  text: string;
  cursor?: Cursor;
  view: RefObject<EditorView | undefined>;
  /** Completion follows its search path. */
  session?: Session;
  /** Tells of a change of the text or the cursor. Later editors that go on with the kept state call the first one's. */
  onChange: (text: string, cursor: Cursor) => void;
}

/** Its cursor, undo history and scroll position are kept, since the cursor decides which statement runs. */
export function CodeEditor({ text, cursor, view, session, onChange }: Props) {
  const [last] = useKept<{ state?: EditorState; scroll?: StateEffect<unknown> }>('editor', () => ({}));
  const host = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const root = host.current?.attachShadow({ mode: 'open' });
    const extensions = [
      lineNumbers(),
      EditorView.lineWrapping,
      history(),
      drawSelection(),
      bracketMatching(),
      autocompletion({ icons: false, defaultKeymap: false }),
      sqlLanguage(session),
      syntaxHighlighting(COLOURS),
      THEME,
      failure,
      statementBar,
      placeholder('select …'),
      KEYS,
      TYPING_OVER,
      EditorView.contentAttributes.of({ 'aria-label': 'SQL' }),
      EditorView.updateListener.of(({ docChanged, selectionSet, state }) => {
        const { anchor, head } = state.selection.main;
        if (docChanged || selectionSet) onChange(state.doc.toString(), { anchor, head });
      }),
      EditorView.domEventObservers({ scroll: (_, scrolled) => void (last.scroll = scrolled.scrollSnapshot()) }),
    ];
    if (last.state?.doc.toString() !== text) {
      const fresh = EditorState.create({ doc: text, extensions });
      const within = (offset = 0) => Math.min(offset, fresh.doc.length);
      const selection = EditorSelection.single(within(cursor?.anchor), within(cursor?.head));
      last.state = fresh.update({ selection }).state;
      last.scroll = EditorView.scrollIntoView(selection.main.head, { y: 'center' });
    }
    const editor = new EditorView({ state: last.state, scrollTo: last.scroll, parent: root, root });
    view.current = editor;
    editor.focus();
    return () => {
      last.state = editor.state;
      editor.destroy();
    };
  }, []);
  return <div ref={host} class="code" />;
}
