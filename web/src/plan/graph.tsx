// A plan as a graph. The width of an edge shows its rows, and the bar of a node its share of the time or cost.
import { useRef, useState } from 'preact/hooks';
import { compact, duration, oneLine, percent, px } from '../lib/format';
import { Button } from '../ui/controls';
import { Badge, Facts, Meter, useSize } from '../ui/layout';
import { misestimate, type Plan, type PlanNode } from './tree';

const NODE = { width: 196, height: 100 };
const STEP = { x: 236, y: 120 };
const MARGIN = 24;
const MISESTIMATE_MIN = 10;
const HOT_SHARE = 0.3;

const left = (node: PlanNode) => MARGIN + node.depth * STEP.x;
const top = (node: PlanNode) => MARGIN + node.lane * STEP.y;

function Edge({ from, to }: { from: PlanNode; to: PlanNode }) {
  const rows = (from.actualRows ?? from.estimatedRows) * (from.loops ?? 1);
  const [x1, x2] = [left(from), left(to) + NODE.width];
  const [y1, y2] = [top(from) + NODE.height / 2, top(to) + NODE.height / 2];
  const middle = (x1 + x2) / 2;
  return (
    <path
      d={`M${x1} ${y1}C${middle} ${y1} ${middle} ${y2} ${x2} ${y2}`}
      stroke-width={1.5 + 1.6 * Math.log10(1 + rows)}
    />
  );
}

function Rows({ node }: { node: PlanNode }) {
  const estimate = <span class="muted">{compact(node.estimatedRows)} estimated</span>;
  if (node.actualRows === undefined)
    return (
      <span>
        {compact(node.estimatedRows)} {node.estimatedRows === 1 ? 'row' : 'rows'} estimated
      </span>
    );
  if (node.loops === 0) return <span class="muted">never executed</span>;
  return (
    <>
      <span>
        <b>{compact(node.actualRows)}</b> {node.actualRows === 1 ? 'row' : 'rows'}
        {node.loops !== undefined && node.loops > 1 && ` × ${compact(node.loops)}`}
      </span>
      {estimate}
    </>
  );
}

function Misestimate({ node }: { node: PlanNode }) {
  const factor = misestimate(node);
  if (factor >= MISESTIMATE_MIN) return <Badge tone="warn">{compact(Math.round(factor))}× more</Badge>;
  return factor <= 1 / MISESTIMATE_MIN ? <Badge tone="warn">{compact(Math.round(1 / factor))}× fewer</Badge> : null;
}

export function PlanGraph({ plan }: { plan: Plan }) {
  const frame = useRef<HTMLDivElement>(null);
  const room = useSize(frame);
  const [chosenZoom, setZoom] = useState<number>();
  const [selected, setSelected] = useState<PlanNode>();
  const { nodes, isTimed } = plan;
  const total = nodes.reduce((sum, node) => sum + node.ownWeight, 0) || 1;
  const width = Math.max(...nodes.map(left)) + NODE.width + MARGIN;
  const height = Math.max(...nodes.map(top)) + NODE.height + MARGIN;
  const zoom = chosenZoom ?? Math.max(0.7, Math.min(1, room.width / width, room.height / height));

  const card = (node: PlanNode) => {
    const share = node.ownWeight / total;
    return (
      <button
        type="button"
        class={`plan-node ${share >= HOT_SHARE ? 'hot' : ''}`}
        style={{ width: px(NODE.width), height: px(NODE.height), left: px(left(node)), top: px(top(node)) }}
        aria-pressed={node === selected}
        onClick={() => setSelected(node === selected ? undefined : node)}
      >
        <Misestimate node={node} />
        <span class="spread">
          <b>{node.title}</b>
          <span class="muted">{isTimed ? duration(node.ownWeight) : `${percent(share)} of cost`}</span>
        </span>
        <code>{oneLine(node.subject)}</code>
        <span class="spread">
          <Rows node={node} />
        </span>
        <Meter share={share} tone={share >= HOT_SHARE ? 'accent' : 'info'} />
      </button>
    );
  };

  return (
    <div class="beside">
      <div class="plan">
        <div ref={frame} class="plan-frame">
          <div
            class="plan-extent"
            style={{ width: px(Math.floor(width * zoom)), height: px(Math.floor(height * zoom)) }}
          >
            <div style={{ width: px(width), height: px(height), transform: `scale(${zoom})` }}>
              <svg width={width} height={height} aria-hidden="true">
                {nodes.flatMap((node) => node.inputs.map((input) => <Edge from={input} to={node} />))}
              </svg>
              {nodes.map(card)}
            </div>
          </div>
        </div>
        <div class="plan-zoom">
          <Button icon="minus" title="Zoom out" onClick={() => setZoom(Math.max(0.2, zoom / 1.25))} />
          <Button icon="plus" title="Zoom in" onClick={() => setZoom(Math.min(2, zoom * 1.25))} />
        </div>
      </div>
      {selected && (
        <aside class="side" aria-label="Node">
          <h3>{selected.title}</h3>
          <Facts facts={selected.properties} />
        </aside>
      )}
    </div>
  );
}
