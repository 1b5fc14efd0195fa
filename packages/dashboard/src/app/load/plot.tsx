import { useState } from 'preact/hooks';
import { formatSeconds } from '../shell/format.ts';

export interface Point {
  readonly timeMs: number;
  readonly value: number | undefined;
  /** The plot shows it while the pointer is at the point. */
  readonly remark?: string | undefined;
}

interface PlotProps {
  readonly title: string;
  readonly points: readonly Point[];
  readonly format: (value: number) => string;
  /** The values are bytes, whose round numbers are multiples of powers of 1,024. */
  readonly isBinary?: boolean;
}

const width = 600;
const height = 120;

/** Rounds up to 1, 2 or 5 times a power of ten. */
function niceMaximum(value: number): number {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5].find((factor) => factor * power >= value) ?? 10) * power;
}

/** Returns the lines between the measured points. A gap in the measurements is a gap in the line. */
function pathOf(points: readonly Point[], xOf: (timeMs: number) => number, maximum: number): string {
  let isGap = true;
  return points
    .map(({ timeMs, value }) => {
      if (value === undefined) {
        isGap = true;
        return '';
      }
      const position = `${xOf(timeMs).toFixed(1)} ${(height * (1 - value / maximum)).toFixed(1)}`;
      // A line without length draws a dot, so that a single measurement is visible.
      const command = isGap ? `M${position}h0` : `L${position}`;
      isGap = false;
      return command;
    })
    .join('');
}

/** Plots a value over the measured time. The pointer shows older values. */
export function Plot({ title, points, format, isBinary = false }: PlotProps) {
  const [pointed, setPointed] = useState<Point>();
  const measured = points.filter((point): point is Point & { value: number } => point.value !== undefined);
  const last = measured.at(-1);
  const highest = Math.max(0, ...measured.map(({ value }) => value));
  const unit = isBinary && highest >= 1 ? 1_024 ** Math.floor(Math.log2(highest) / 10) : 1;
  const maximum = unit * niceMaximum(highest / unit);
  const endMs = points.at(-1)?.timeMs ?? 0;
  const spanMs = endMs - (points[0]?.timeMs ?? 0);
  const xOf = (timeMs: number) => width * (1 - (endMs - timeMs) / (spanMs || 1));
  const start = spanMs === 0 ? '' : `${formatSeconds(Math.round(spanMs / 1_000))} ago`;
  const shown = pointed?.value === undefined ? last : pointed;
  const point = (event: PointerEvent & { readonly currentTarget: Element }) => {
    const { left, width: shownWidth } = event.currentTarget.getBoundingClientRect();
    const timeMs = endMs - spanMs * (1 - (event.clientX - left) / shownWidth);
    const distance = (one: Point) => Math.abs(one.timeMs - timeMs);
    setPointed(measured.reduce<Point | undefined>((a, b) => (a && distance(a) <= distance(b) ? a : b), undefined));
  };
  const summary = last === undefined ? 'nothing measured yet' : `${format(last.value)} now, at most ${format(highest)}`;
  return (
    <figure class="plot">
      <figcaption>
        {title}
        <strong>{shown?.value === undefined ? '–' : format(shown.value)}</strong>
      </figcaption>
      <div class="top-label quiet" aria-hidden="true">
        {format(maximum)}
      </div>
      <svg
        viewBox={`0 0 ${width} ${height}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${title}: ${summary}`}
        onPointerMove={point}
        onPointerLeave={() => setPointed(undefined)}
      >
        <path class="grid" d={`M0 0H${width}M0 ${height / 2}H${width}M0 ${height}H${width}`} />
        <path class="curve" d={pathOf(points, xOf, maximum)} />
        {pointed && <path class="pointer" d={`M${xOf(pointed.timeMs)} 0V${height}`} />}
      </svg>
      <div class="axis quiet" aria-hidden="true">
        <span>{pointed ? new Date(pointed.timeMs).toLocaleTimeString('en-GB') : start}</span>
        <span class="remark">{pointed?.remark ?? 'now'}</span>
      </div>
    </figure>
  );
}
