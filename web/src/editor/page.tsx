// The SQL editor: tabs, the text, and below it what the last run gave.
import { closeCompletion, completionStatus } from '@codemirror/autocomplete';
import type { EditorView } from '@codemirror/view';
import type { RefObject } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { MODIFIER } from '../lib/format';
import { KeptIn } from '../lib/kept';
import { type Span, statementAt, statements } from '../lib/sql';
import { persistent, useStore } from '../lib/store';
import { Button } from '../ui/controls';
import { CodeEditor, insertName, showFailure } from './code';
import { Explorer, showsExplorer } from './explorer';
import { History } from './history';
import { Output } from './output';
import { runSpan, runText } from './run';
import { SaveDialog } from './saved';
import { LostSession, SessionBar } from './session_bar';
import { TabStrip } from './tab_strip';
import { Welcome } from './welcome';
import { activeTab, changeTab, type Tab, tabs } from './workspace';

type Command = 'run' | 'runAll' | 'explain' | 'analyze';

/** The editor's share of the height. */
const split = persistent('localStorage', 'split', 0.36);

function spanFor(command: Command, view: EditorView): Span | undefined {
  const text = view.state.doc.toString();
  const { from, to, empty } = view.state.selection.main;
  if (command === 'runAll') return statements(text).length > 0 ? { from: 0, to: text.length } : undefined;
  if (empty) return statementAt(text, from);
  if (command === 'run') return { from, to };
  const first = statements(text.slice(from, to))[0]; // EXPLAIN covers one statement, and the others would run
  return first && { from: from + first.from, to: from + first.to };
}

function commandOf(event: KeyboardEvent): Command | 'save' | undefined {
  if (!event.ctrlKey && !event.metaKey) return undefined;
  if (event.key === 'Enter') return event.shiftKey ? 'runAll' : 'run';
  if (event.key.toLowerCase() === 'e') return event.shiftKey ? 'analyze' : 'explain';
  return event.key === 's' ? 'save' : undefined;
}

function Splitter({ share }: { share: number }) {
  const move = (to: number) => split.set(Math.max(0.1, Math.min(0.85, to)));
  return (
    <div
      class="splitter"
      role="separator"
      tabIndex={0}
      aria-label="Height of the editor"
      aria-valuenow={Math.round(share * 100)}
      onKeyDown={({ key }) => move(share + (key === 'ArrowDown' ? 0.05 : key === 'ArrowUp' ? -0.05 : 0))}
      onPointerDown={(event) => event.currentTarget.setPointerCapture(event.pointerId)}
      onPointerMove={({ currentTarget, pointerId, clientY }) => {
        const box = currentTarget.parentElement?.getBoundingClientRect();
        if (box && currentTarget.hasPointerCapture(pointerId)) move((clientY - box.top) / box.height);
      }}
    />
  );
}

function Workbench({ tab, view }: { tab: Tab; view: RefObject<EditorView | undefined> }) {
  const share = useStore(split);
  const [showsHistory, setShowsHistory] = useState(false);
  const [isSaving, setIsSaving] = useState(false);
  const { run, session } = tab;
  const state = useStore(session.state);
  const isRunning = run?.state === 'running';
  const isLost = state.phase === 'lost';

  /** The tab as it is now, which may be newer than what is drawn, if it can run something. */
  const readyTab = () => tabs.value.find((other) => other.id === tab.id && other.run?.state !== 'running' && !isLost);
  const perform = (command: Command) => {
    const current = readyTab();
    if (!view.current || !current) return;
    const span = spanFor(command, view.current);
    closeCompletion(view.current);
    view.current.focus(); // the button that was clicked becomes disabled, and would not hear Escape
    if (span)
      void runSpan(
        { ...current, text: view.current.state.doc.toString() },
        span,
        command === 'runAll' ? 'run' : command,
      );
  };
  const finish = (command: string) => {
    if (readyTab()) void runText(tab, command);
    view.current?.focus();
  };
  const renew = () => {
    session.renew();
    view.current?.focus();
  };

  useEffect(() => {
    const editor = view.current;
    if (run && editor?.state.doc.toString() === run.document) showFailure(editor, run.failedAt);
  }, [run?.failedAt]);

  // In the capture phase, before the editor's own bindings.
  const onKeyDown = (event: KeyboardEvent) => {
    if (isSaving) return;
    const command = commandOf(event);
    const isCompleting = view.current && completionStatus(view.current.state) === 'active';
    if (event.key === 'Escape' && isRunning && !isCompleting) run.cancel();
    if (!command) return;
    event.preventDefault();
    event.stopPropagation();
    if (command === 'save') setIsSaving(true);
    else perform(command);
  };

  return (
    <div class="workbench" onKeyDownCapture={onKeyDown}>
      <div class="bar">
        <Button
          icon={isRunning ? 'stop' : 'play'}
          kind="primary"
          disabled={isLost}
          title={isRunning ? 'Escape' : `The selection, or the statement at the cursor (${MODIFIER}+Enter)`}
          onClick={isRunning ? run.cancel : () => perform('run')}
        >
          {isRunning ? 'Cancel' : 'Run'}
        </Button>
        <Button
          title={`The whole text (${MODIFIER}+Shift+Enter)`}
          disabled={isRunning || isLost}
          onClick={() => perform('runAll')}
        >
          Run all
        </Button>
        <Button
          icon="plan"
          kind="quiet"
          title={`The estimated plan (${MODIFIER}+E)`}
          disabled={isRunning || isLost}
          onClick={() => perform('explain')}
        >
          Explain
        </Button>
        <Button
          icon="pulse"
          kind="quiet"
          title={`Runs the statement read-only and shows its actual rows and times (${MODIFIER}+Shift+E)`}
          disabled={isRunning || isLost}
          onClick={() => perform('analyze')}
        >
          Analyze
        </Button>
        <div class="actions">
          <Button
            icon="bookmark"
            kind="quiet"
            title={`Save the query (${MODIFIER}+S)`}
            onClick={() => setIsSaving(true)}
          >
            Save
          </Button>
          <Button icon="clock" kind="quiet" pressed={showsHistory} onClick={() => setShowsHistory(!showsHistory)}>
            History
          </Button>
        </div>
      </div>
      {isLost ? (
        <LostSession state={state} onRenew={renew} />
      ) : (
        <SessionBar session={session} state={state} isRunning={isRunning} onFinish={finish} />
      )}
      <div class="beside">
        <div class="stack" style={{ gridTemplateRows: `minmax(0, ${share}fr) auto minmax(0, ${1 - share}fr)` }}>
          <KeptIn.Provider value={tab.kept}>
            <CodeEditor {...tab} view={view} onChange={(text, cursor) => changeTab(tab.id, { text, cursor })} />
          </KeptIn.Provider>
          <Splitter share={share} />
          {run ? <Output key={run.startedAt} run={run} session={state} /> : <Welcome />}
        </div>
        {showsHistory && <History />}
      </div>
      {isSaving && <SaveDialog tab={tab} onClose={() => setIsSaving(false)} />}
    </div>
  );
}

export function EditorPage() {
  const list = useStore(tabs);
  const active = useStore(activeTab);
  const tab = list.find(({ id }) => id === active);
  const view = useRef<EditorView>(undefined);
  const withExplorer = useStore(showsExplorer);
  if (!tab) return null;
  return (
    <>
      <TabStrip list={list} active={tab} />
      <div class="beside">
        {withExplorer && <Explorer onInsert={(sql) => view.current && insertName(view.current, sql)} />}
        <Workbench key={tab.id} tab={tab} view={view} />
      </div>
    </>
  );
}
