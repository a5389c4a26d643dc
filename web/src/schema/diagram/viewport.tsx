// A window onto a large drawing, which the pointer, the wheel and the keys move and zoom.
import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { Button } from '../../ui/controls';
import { useSize } from '../../ui/layout';
import type { Box, Point } from './layout';

/** The point of the drawing that is in the middle of the window. */
interface Camera extends Point {
  scale: number;
}

const SCALE_MAX = 2;
const ZOOM_STEP = 1.4;
const PAN_STEP_PX = 100;
const MARGIN = 160;
/** A pointer that has moved less has clicked. */
const DRAG_PX_MIN = 4;

interface Props {
  label: string;
  bounds: Box;
  children: (visible: Box, scale: number) => ComponentChildren;
}

export function Viewport({ label, bounds, children }: Props) {
  const element = useRef<HTMLDivElement>(null);
  const pointer = useRef<Point>(undefined);
  const { width, height } = useSize(element);
  const fitting = {
    x: bounds.x + bounds.width / 2,
    y: bounds.y + bounds.height / 2,
    scale: Math.min(1, width / (bounds.width + MARGIN), height / (bounds.height + MARGIN)),
  };
  const [moved, setMoved] = useState<Camera>();
  const { x, y, scale } = moved ?? fitting;
  const visible = { x: x - width / 2 / scale, y: y - height / 2 / scale, width: width / scale, height: height / scale };

  const pan = (dx: number, dy: number) => setMoved({ x: x + dx / scale, y: y + dy / scale, scale });
  /** What is `dx` and `dy` pixels from the middle stays in its place. */
  const zoom = (factor: number, dx = 0, dy = 0) => {
    const next = Math.max(fitting.scale / 2, Math.min(SCALE_MAX, scale * factor));
    setMoved({ x: x + dx / scale - dx / next, y: y + dy / scale - dy / next, scale: next });
  };
  const keys: Record<string, (() => void) | undefined> = {
    ArrowLeft: () => pan(-PAN_STEP_PX, 0),
    ArrowRight: () => pan(PAN_STEP_PX, 0),
    ArrowUp: () => pan(0, -PAN_STEP_PX),
    ArrowDown: () => pan(0, PAN_STEP_PX),
    '+': () => zoom(ZOOM_STEP),
    '-': () => zoom(1 / ZOOM_STEP),
    '0': () => setMoved(undefined),
  };

  return (
    <div
      ref={element}
      class="viewport"
      role="group"
      aria-label={label}
      tabIndex={0}
      onKeyDown={(event) => event.ctrlKey || event.metaKey || event.altKey || keys[event.key]?.()}
      onDragStart={(event) => event.preventDefault()}
      onWheel={(event) => {
        event.preventDefault();
        const { left, top } = event.currentTarget.getBoundingClientRect();
        zoom(Math.exp(-event.deltaY / 300), event.clientX - left - width / 2, event.clientY - top - height / 2);
      }}
      onPointerDown={(event) => (pointer.current = event.isPrimary ? { x: event.x, y: event.y } : undefined)}
      onPointerUp={() => (pointer.current = undefined)}
      onPointerMove={(event) => {
        if (!pointer.current || event.buttons !== 1) return;
        const [dx, dy] = [pointer.current.x - event.x, pointer.current.y - event.y];
        if (!event.currentTarget.hasPointerCapture(event.pointerId) && Math.hypot(dx, dy) < DRAG_PX_MIN) return;
        event.currentTarget.setPointerCapture(event.pointerId); // also keeps the click from a link below
        pointer.current = { x: event.x, y: event.y };
        pan(dx, dy);
      }}
    >
      {scale > 0 && (
        <div
          class="drawing"
          style={{ transform: `translate(${Math.round(-visible.x * scale)}px, ${Math.round(-visible.y * scale)}px)` }}
        >
          <div style={{ transform: `scale(${scale})` }}>{children(visible, scale)}</div>
        </div>
      )}
      <div class="viewport-tools">
        <Button icon="minus" title="Zoom out" onClick={keys['-']} />
        <Button icon="plus" title="Zoom in" onClick={keys['+']} />
        <Button onClick={keys['0']}>Fit</Button>
      </div>
    </div>
  );
}
