// The field for one value of a row, with the input that suits its type.
import type { ComponentChildren, ComponentType } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { oneLine } from '../../lib/format';
import { Button } from '../../ui/controls';
import type { Attribute } from '../attributes';
import { DEFAULT, type Draft } from './write';
import { applyTyping, dayOf, indentJson, isJson, withDay, withLineFeeds } from './text_edits';

interface Props {
  attribute: Attribute;
  /** What the field began with. */
  initial: Draft;
  value: Draft;
  isFocused: boolean;
  /** The column is generated, or the role may not write it. */
  isLocked: boolean;
  onChange: (value: Draft) => void;
  /** Buttons beside the input. */
  children?: ComponentChildren;
}

const LINES_MAX = 10;
const LINE_CHARS = 56;

const textOf = (draft: Draft) => (typeof draft === 'string' ? draft : '');

function placeholderOf({ attribute, value }: Props): string {
  if (value === DEFAULT) return attribute.default ?? (attribute.notNull ? 'required' : 'NULL');
  return value === null ? 'NULL' : 'empty';
}

function submitOnEnter(event: KeyboardEvent & { currentTarget: HTMLTextAreaElement | HTMLSelectElement }): void {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  event.currentTarget.form?.requestSubmit();
}

function TextInput(props: Props) {
  const { attribute, initial, value, isFocused, onChange } = props;
  const shown = withLineFeeds(textOf(value));
  const area = useRef<HTMLTextAreaElement>(null);
  // The field of a long value appears after its dialog has opened.
  useLayoutEffect(() => (isFocused ? area.current?.focus() : undefined), []);
  return (
    <textarea
      ref={area}
      aria-label={attribute.name}
      autofocus={isFocused}
      rows={Math.min(LINES_MAX, Math.max(shown.split('\n', LINES_MAX).length, Math.ceil(shown.length / LINE_CHARS)))}
      spellcheck={false}
      disabled={props.isLocked}
      placeholder={placeholderOf(props)}
      value={shown}
      onInput={({ currentTarget: typed }) =>
        onChange(applyTyping(textOf(initial), textOf(value), typed.value, typed.selectionEnd))
      }
      onKeyDown={submitOnEnter}
    />
  );
}

function ChoiceInput(props: Props) {
  const { attribute, value, isFocused, onChange } = props;
  const isText = typeof value === 'string';
  // The value may be a label that was added after the page has read the type.
  const choices = [...new Set([...(attribute.labels ?? ['true', 'false']), ...(isText ? [value] : [])])];
  return (
    <select
      aria-label={attribute.name}
      autofocus={isFocused}
      class={isText ? undefined : 'unset'}
      value={isText ? choices.indexOf(value) : -1}
      onChange={(event) => onChange(choices[Number(event.currentTarget.value)] ?? value)}
      onKeyDown={submitOnEnter}
    >
      <option value={-1} disabled hidden>
        {placeholderOf(props)}
      </option>
      {choices.map((choice, i) => (
        <option key={choice} value={i}>
          {oneLine(choice)}
        </option>
      ))}
    </select>
  );
}

/** The text stays the value, because the browser's inputs have no microseconds, zones or infinity. */
function DateInput(props: Props) {
  const text = textOf(props.value);
  const calendar = useRef<HTMLInputElement>(null);
  return (
    <>
      <TextInput {...props} />
      <Button icon="calendar" title="Calendar" onClick={() => calendar.current?.showPicker()} />
      <input
        ref={calendar}
        type="date"
        tabIndex={-1}
        aria-hidden
        value={dayOf(text)}
        onChange={({ currentTarget: { value: day } }) => props.onChange(day === '' ? null : withDay(text, day))}
      />
    </>
  );
}

function JsonInput(props: Props) {
  const text = textOf(props.value);
  const isValid = isJson(text);
  return (
    <>
      <TextInput {...props} />
      <Button icon="braces" title="Indent" disabled={!isValid} onClick={() => props.onChange(indentJson(text))} />
      {typeof props.value === 'string' && !isValid && <small>This is not valid JSON.</small>}
    </>
  );
}

const INPUTS: Record<string, ComponentType<Props>> = {
  'pg_catalog.bool': ChoiceInput,
  'pg_catalog.date': DateInput,
  'pg_catalog.timestamp': DateInput,
  'pg_catalog.timestamptz': DateInput,
  'pg_catalog.json': JsonInput,
  'pg_catalog.jsonb': JsonInput,
};

function inputOf({ isLocked, attribute: { labels, baseType } }: Props): ComponentType<Props> {
  if (isLocked) return TextInput;
  return labels ? ChoiceInput : (INPUTS[baseType.replaceAll('"', '')] ?? TextInput);
}

export function ValueName({ attribute }: { attribute: Attribute }) {
  return (
    <div class="value-name" title={attribute.comment ?? undefined}>
      <b>{oneLine(attribute.name)}</b>
      <span class="muted">{attribute.type}</span>
    </div>
  );
}

/** After a click on one of a field's buttons, Enter is to save, and not to press that button again. */
function focusInput({ target, currentTarget }: Event & { currentTarget: HTMLElement }): void {
  if (target instanceof Element && target.closest('button')) {
    currentTarget.querySelector<HTMLElement>('textarea, select')?.focus();
  }
}

export function ValueField(props: Props) {
  const { attribute, initial, value, onChange } = props;
  const Input = inputOf(props);
  // Switching NULL or DEFAULT off brings back what the field held before.
  const previous = useRef<string>(undefined);
  if (typeof value === 'string') previous.current = value;
  const firstText = Input === ChoiceInput ? (attribute.labels?.[0] ?? 'false') : '';
  const blank = value === initial ? firstText : initial;
  const toggle = (label: string, state: Draft) => (
    <Button
      kind="quiet"
      pressed={value === state}
      onClick={() => onChange(value === state ? (previous.current ?? blank) : state)}
    >
      {label}
    </Button>
  );
  return (
    <div class={`value-field ${value === initial ? '' : 'changed'}`} onClickCapture={focusInput}>
      <ValueName attribute={attribute} />
      <div class="value-input">
        <Input {...props} />
        {props.children}
      </div>
      <div class="value-states">
        {props.isLocked ? (
          <span class="muted">{attribute.isGenerated ? 'generated' : 'read-only'}</span>
        ) : (
          <>
            {!attribute.notNull && toggle('NULL', null)}
            {(attribute.default !== null || initial === DEFAULT) && toggle('DEFAULT', DEFAULT)}
          </>
        )}
      </div>
    </div>
  );
}
