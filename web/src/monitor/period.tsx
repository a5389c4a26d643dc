// The time that the timeline shows. It is in the URL, so a link keeps it and the browser's Back undoes a zoom.
import { useLayoutEffect, useState } from 'preact/hooks';
import { dateTime } from '../lib/format';
import { navigate } from '../shell/router';
import { Button, Field, Input, Segments } from '../ui/controls';
import type { Period } from './samples';

const lastHours = (hours: number) => (now: number) => ({ from: now - hours * 3_600_000, to: now });

/** From 18:00 yesterday to 08:00 today. */
function lastNight(now: number): Period {
  return { from: new Date(now).setHours(-6, 0, 0, 0), to: Math.min(now, new Date(now).setHours(8, 0, 0, 0)) };
}

const DAY = { name: 'day', label: '24 hours', at: lastHours(24) };
const PRESETS = [
  { name: 'hour', label: '1 hour', at: lastHours(1) },
  { name: 'night', label: 'Last night', at: lastNight },
  DAY,
  { name: 'week', label: '7 days', at: lastHours(7 * 24) },
];

type Chosen = Period & { preset?: string };

/** The route is timeline/PRESET, or timeline/FROM/TO in seconds since 1970. */
export function periodOf([, first = '', second = '']: string[], now: number): Chosen {
  const [from, to] = [Number(first) * 1000, Number(second) * 1000];
  if (/^-?\d{1,12} -?\d{1,12}$/.test(`${first} ${second}`) && from < to) return { from, to };
  const preset = PRESETS.find(({ name }) => name === first) ?? DAY;
  return { ...preset.at(now), preset: preset.name };
}

export function showPeriod({ from, to }: Period): void {
  navigate('timeline', String(Math.floor(from / 1000)), String(Math.ceil(to / 1000)));
}

/** In the browser's time zone. NaN also for a day such as February 30, which Date would move to March. */
function parseTime(text: string): number {
  const [, day = '', time = '00:00'] = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d)?))?$/.exec(text.trim()) ?? [];
  const parsed = new Date(`${day}T${time}`).getTime();
  return dateTime(parsed).startsWith(day) ? parsed : NaN;
}

export function PeriodPicker({ period }: { period: Chosen }) {
  const [typed, setTyped] = useState({ from: '', to: '', fault: '' });
  useLayoutEffect(() => setTyped({ from: dateTime(period.from), to: dateTime(period.to), fault: '' }), [period]);
  const submit = (event: Event) => {
    event.preventDefault();
    const [from, to] = [parseTime(typed.from), parseTime(typed.to)];
    const fault = Number.isNaN(from + to) ? 'Write times like 2026-03-31 22:00.' : 'The end must be after the start.';
    setTyped({ ...typed, fault: from < to ? '' : fault });
    if (from < to) showPeriod({ from, to });
  };
  return (
    <form class="period" onSubmit={submit}>
      <Segments
        label="Time span"
        options={PRESETS.map(({ name, label }) => [name, label] as const)}
        value={period.preset ?? ''}
        onChange={(name) => navigate('timeline', name)}
      />
      <Field label="From">
        <Input value={typed.from} onChange={(from) => setTyped({ ...typed, from })} />
      </Field>
      <Field label="To">
        <Input value={typed.to} onChange={(to) => setTyped({ ...typed, to })} />
      </Field>
      <Button submits>Show</Button>
      {typed.fault && <span role="alert">{typed.fault}</span>}
    </form>
  );
}
