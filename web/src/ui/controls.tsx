// Buttons and fields.
import type { ComponentChildren } from 'preact';
import { Icon, type IconName } from './icon';

interface ButtonProps {
  icon?: IconName;
  /** The tooltip, and the name of a button that has no text. */
  title?: string;
  kind?: 'primary' | 'danger' | 'quiet';
  pressed?: boolean;
  disabled?: boolean;
  submits?: boolean;
  onClick?: () => void;
  children?: ComponentChildren;
}

export function Button({ icon, title, kind, pressed, disabled, submits, onClick, children }: ButtonProps) {
  return (
    <button
      type={submits ? 'submit' : 'button'}
      class={`button ${kind ?? ''} ${children === undefined ? 'square' : ''}`}
      title={title}
      aria-label={children === undefined ? title : undefined}
      aria-pressed={pressed}
      disabled={disabled}
      onClick={() => onClick?.()}
    >
      {icon && <Icon name={icon} />}
      {children !== undefined && <span>{children}</span>}
    </button>
  );
}

interface Bound<T> {
  value: T;
  onChange: (value: T) => void;
}

/** Pairs of a value and its label. */
export type Options<T> = readonly (readonly [T, string])[];

export function Field({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    <label class="field">
      <span>{label}</span>
      {children}
    </label>
  );
}

interface InputProps extends Bound<string> {
  label?: string;
  type?: 'password';
  placeholder?: string;
  autocomplete?: string;
  required?: boolean;
}

export function Input({ onChange, label, type, ...rest }: InputProps) {
  // Preact declares the attributes of each type apart.
  const typed = type ? { type } : { type: 'text' as const };
  return (
    <input
      aria-label={label}
      spellcheck={false}
      autocapitalize="off"
      autocomplete="off"
      {...typed}
      {...rest}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  );
}

export function Search({ label, ...bound }: Bound<string> & { label: string }) {
  return (
    <span class="search">
      <Icon name="search" />
      <Input label={label} placeholder={label} {...bound} />
    </span>
  );
}

export const matches = (filter: string, ...texts: (string | null)[]): boolean =>
  texts.some((text) => (text ?? '').toLowerCase().includes(filter.trim().toLowerCase()));

export function Select<T extends string>(props: Bound<T> & { options: Options<T>; label?: string }) {
  return (
    <select
      aria-label={props.label}
      value={props.value}
      onChange={(event) => props.onChange(event.currentTarget.value as T)}
    >
      {props.options.map(([value, label]) => (
        <option key={value} value={value}>
          {label}
        </option>
      ))}
    </select>
  );
}

export function Check({ label, value, onChange }: Bound<boolean> & { label: string }) {
  return (
    <label class="check">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

export function Segments<T>({ label, options, value, onChange }: Bound<T> & { label: string; options: Options<T> }) {
  return (
    <div class="segments" role="group" aria-label={label}>
      {options.map(([option, text]) => (
        <button key={text} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
          {text}
        </button>
      ))}
    </div>
  );
}
