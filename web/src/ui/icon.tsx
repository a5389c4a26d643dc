// Icons as strokes on a square of 24 units.
const ring = (x: number, y: number, r: number) =>
  `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;
const FRAME = 'M6 4h12a3 3 0 0 1 3 3v10a3 3 0 0 1-3 3H6a3 3 0 0 1-3-3V7a3 3 0 0 1 3-3z';

const PATHS = {
  alert: `${ring(12, 12, 9)}M12 7.5v5.5M12 16.5v.1`,
  archive: 'M3 4h18v5H3zM5 9v11h14V9M10 13h4',
  audit: 'M12 3l8 3v6c0 4.5-3.5 7.5-8 9-4.5-1.5-8-4.5-8-9V6zM9 12l2 2 4-4',
  bars: 'M4 6h16M4 12h11M4 18h6',
  bookmark: 'M6 4h12v16l-6-4.5L6 20z',
  braces: 'M9 4C4 4 9 12 4 12c5 0 0 8 5 8M15 4c5 0 0 8 5 8-5 0 0 8-5 8',
  calendar: 'M4 6h16v14H4zM4 11h16M8 3v5M16 3v5',
  chart: 'M5 20v-8M10 20V5M15 20v-11M20 20v-5',
  check: 'M5 12.5l4.5 4.5L19 7.5',
  clock: `${ring(12, 12, 9)}M12 7v5l3 2`,
  close: 'M6 6l12 12M18 6L6 18',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  database: 'M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0',
  diagram: 'M3 4h8v7H3zM13 13h8v7h-8zM11 7.5h6V13',
  down: 'M12 5v14M6 13l6 6 6-6',
  download: 'M12 4v11M7 10l5 5 5-5M4 20h16',
  edit: 'M4 20l1-5L16 4l4 4L9 19zM13.5 6.5l4 4',
  editor: `${FRAME}M7.5 9l3 3-3 3M13 15h4`,
  incoming: 'M18 6L7 17M7 8v9h9',
  key: `${ring(8, 15, 4.5)}M11.5 12L20 3.5M16 7.5l3 3`,
  keyboard: `${FRAME}M7.5 9.5h.1M12 9.5h.1M16.5 9.5h.1M8 15h8`,
  leave: 'M10 4H5v16h5M10 12h11M17 8l4 4-4 4',
  live: `${ring(12, 12, 1.5)}M8 8a5.6 5.6 0 0 0 0 8M16 8a5.6 5.6 0 0 1 0 8M5 5a10 10 0 0 0 0 14M19 5a10 10 0 0 1 0 14`,
  lock: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3',
  minus: 'M5 12h14',
  moon: 'M20 14.5A8.5 8.5 0 1 1 9.5 4 7 7 0 0 0 20 14.5z',
  nodes: `${ring(12, 5.5, 2.5)}${ring(5.5, 18, 2.5)}${ring(18.5, 18, 2.5)}M10.8 7.7l-4.1 8.1M13.2 7.7l4.1 8.1M8 18h8`,
  panel: `${FRAME}M9.5 4v16`,
  outgoing: 'M6 18L17 7M8 7h9v9',
  partitions: 'M12 3l9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5',
  plan: 'M3 9.5h6v5H3zM15 3.5h6v5h-6zM15 15.5h6v5h-6zM9 12h3M15 6h-3v12h3',
  play: 'M7 4.5v15L19.5 12z',
  plug: 'M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0zM12 17v4',
  plus: 'M12 5v14M5 12h14',
  pulse: 'M3 12h4l3-8 4 16 3-8h4',
  refresh: 'M20 4v5h-5M19.5 9A8 8 0 1 0 20 13',
  search: `${ring(11, 11, 7)}M16 16l5 5`,
  stop: 'M6 6h12v12H6z',
  sun: `${ring(12, 12, 4)}M12 2v2M12 20v2M2 12h2M20 12h2M5 5l1.5 1.5M17.5 17.5L19 19M5 19l1.5-1.5M17.5 6.5L19 5`,
  table: `${FRAME}M3 10h18M9.5 10v10`,
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13',
  undo: 'M9 4L4 9l5 5M4 9h10a5.5 5.5 0 0 1 0 11h-3',
  up: 'M12 19V5M6 11l6-6 6 6',
  upload: 'M12 15V4M7 9l5-5 5 5M4 15v5h16v-5',
  users: `${ring(9, 8, 3.5)}M2.5 20c0-7 13-7 13 0M16 4.5a3.5 3.5 0 0 1 0 7M18.5 15c2 .8 3 2.5 3 5`,
  view: `M2 12c5-9 15-9 20 0-5 9-15 9-20 0z${ring(12, 12, 2.5)}`,
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

export function Logo() {
  return (
    <span class="logo">
      <svg viewBox="0 0 24 24" aria-hidden="true">
        <path d="M7 7.5h10M7 12h7M7 16.5h10" />
      </svg>
      <span>RustDB</span>
    </span>
  );
}
