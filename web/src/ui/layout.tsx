// The parts that pages are made of.
import type { ComponentChildren, RefObject } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { Loaded } from '../api/hooks';
import type { Problem } from '../api/result';
import { Icon, type IconName } from './icon';

interface Titled {
  title: string;
  note?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Page({ title, note, actions, children }: Titled) {
  return (
    <div class="page">
      <header class="page-head">
        <div>
          <h1>{title}</h1>
          <p>{note}</p>
        </div>
        <div class="actions">{actions}</div>
      </header>
      {children}
    </div>
  );
}

export function Card({ title, note, actions, children }: Titled) {
  return (
    <section class="card" aria-label={title}>
      <header>
        <h2>{title}</h2>
        <span class="muted">{note}</span>
        <div class="actions">{actions}</div>
      </header>
      {children}
    </section>
  );
}

export function Empty({ icon, title, note, children }: Titled & { icon: IconName }) {
  return (
    <div class="empty">
      <Icon name={icon} />
      <h3>{title}</h3>
      {note !== undefined && <p>{note}</p>}
      {children}
    </div>
  );
}

export type Tone = 'good' | 'warn' | 'bad' | 'info' | 'accent' | 'plain';

export function Badge({ tone = 'plain', children }: { tone?: Tone; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Meter({ share, tone = 'accent' }: { share: number; tone?: Tone }) {
  return (
    <span class={`meter ${tone}`}>
      <span style={{ width: `${Math.min(100, 100 * share || 0)}%` }} />
    </span>
  );
}

export function Facts({ facts }: { facts: [string, ComponentChildren][] }) {
  return (
    <dl class="facts">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Failure({ problem, children }: { problem: Problem | undefined; children?: ComponentChildren }) {
  if (!problem) return null;
  return (
    <div class="failure" role="alert">
      <Icon name={problem.code === '42501' ? 'lock' : 'alert'} />
      <div>
        <strong>{problem.message}</strong>
        {[problem.detail, problem.hint, problem.where].map((text) => text && <p key={text}>{text}</p>)}
        {children}
      </div>
      {problem.code && <code>{problem.code}</code>}
    </div>
  );
}

export const Spinner = () => <div class="spinner" role="progressbar" aria-label="Loading" />;

/** Shows the rows once they are there, or why they are not. */
export function Await<Row>({ data, children }: { data: Loaded<Row>; children: (rows: Row[]) => ComponentChildren }) {
  if (data.problem) return <Failure problem={data.problem} />;
  return <>{data.rows ? children(data.rows) : <Spinner />}</>;
}

/** The inner size of an element, kept up to date. */
export function useSize(ref: RefObject<HTMLElement | null>): { width: number; height: number } {
  const [size, setSize] = useState({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const element = ref.current;
    if (!element) return;
    const observer = new ResizeObserver(() => setSize({ width: element.clientWidth, height: element.clientHeight }));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return size;
}
