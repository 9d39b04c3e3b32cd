import { useEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { useLoad } from "../load.js";
import { Card } from "../ui/index.js";
import { type Sample, WINDOW_SECONDS } from "./samples.js";

const HEIGHT = 132;
/** The time axis starts this wide, and grows with the history. */
const MIN_SECONDS = 30;
const BINARY_STEPS = Array.from({ length: 60 }, (_, i) => 2 ** i);

interface Props {
  title: string;
  samples: Sample[];
  /** The fields to draw, with their labels. */
  series: Partial<Record<keyof Sample, string>>;
  format(value: number): string;
  /** Follows the current values, but not those of the axis. */
  unit?: string;
  /** The least height of the value axis. */
  minRange: number;
  /** Puts the grid lines on powers of two. */
  isBinary?: boolean;
}

/** A line chart. The figures above it are the newest sample, or the one under the pointer. */
export function Chart(props: Props) {
  const { title, samples, series, format, unit = "" } = props;
  const fields = Object.keys(series) as (keyof Sample)[];
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const [pointed, setPointed] = useState<number | null>();

  const Plot = useLoad(() => import("uplot"), []).value?.default;

  useEffect(() => {
    if (!Plot) return;
    const element = box.current as HTMLElement;
    const chart = (plot.current = new Plot(
      optionsOf(props, element, setPointed),
      undefined,
      element,
    ));
    const observer = new ResizeObserver(() =>
      chart.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    observer.observe(element);
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    scheme.onchange = () => chart.redraw(false);
    return () => {
      scheme.onchange = null;
      observer.disconnect();
      chart.destroy();
    };
  }, [Plot]);

  useEffect(() => {
    const columns = fields.map((field) => samples.map((sample) => sample[field] ?? null));
    plot.current?.setData([samples.map(({ time }) => time), ...columns]);
  }, [samples, Plot]);

  const shown = samples.at(pointed ?? -1);
  const isEmpty = !samples.some((sample) => sample[fields[0]] !== undefined);
  return (
    <Card title={title} class="chart">
      <dl>
        {fields.map((field, i) => (
          <div key={field}>
            <dt>
              <span class="swatch" style={{ "--swatch": `var(--series-${i + 1})` }} />
              {series[field]}
            </dt>
            <dd>{shown?.[field] === undefined ? "–" : format(shown[field]) + unit}</dd>
          </div>
        ))}
      </dl>
      <div class="plot" style={{ height: `${HEIGHT}px` }}>
        <div ref={box} role="img" aria-label={`${title} over the last minutes`} />
        {isEmpty && <p>{samples.length < 2 ? "Collecting…" : "Nothing to measure"}</p>}
      </div>
    </Card>
  );
}

function optionsOf(
  props: Props,
  element: HTMLElement,
  onPoint: (index?: number | null) => void,
): uPlot.Options {
  // Colors are read at each drawing, so that they follow the color scheme.
  const token = (name: string) => getComputedStyle(element).getPropertyValue(name);
  const axis: uPlot.Axis = {
    stroke: () => token("--muted"),
    font: `11px ${token("--font")}`,
    ticks: { show: false },
    gap: 6,
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 4, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      drag: { x: false, y: false },
      points: { show: false },
      sync: { key: "activity" },
    },
    hooks: { setCursor: [(chart) => onPoint(chart.cursor.idx)] },
    scales: {
      x: { time: false, range: (chart) => timeRange(chart.data[0]) },
      y: { range: (_chart, _min, max) => [0, Math.max((max ?? 0) * 1.15, props.minRange)] },
    },
    axes: [
      {
        ...axis,
        size: 20,
        grid: { show: false },
        space: 64,
        incrs: [10, 15, 30, 60, 120, 300],
        values: (chart, times) => times.map((time) => timeLabel(chart, time)),
      },
      {
        ...axis,
        size: (_chart, labels) => 10 + 6 * Math.max(...(labels ?? [""]).map((s) => s.length)),
        grid: { stroke: () => token("--border"), width: 1 },
        space: 22,
        ...(props.isBinary && { incrs: BINARY_STEPS }),
        values: (_chart, values) =>
          values.map((value) => (value === 0 ? "0" : props.format(value))),
      },
    ],
    series: [
      {},
      ...Object.keys(props.series).map((_, i) => ({
        stroke: () => token(`--series-${i + 1}`),
        fill: () => token(`--series-${i + 1}`) + "14",
        width: 1.5,
        points: { size: 4, width: 0, show: false, filter: isolatedPoints },
      })),
    ],
  };
}

function timeRange(times: ArrayLike<number>): [number, number] {
  const end = times[times.length - 1] ?? Date.now() / 1000;
  return [end - Math.min(Math.max(end - (times[0] ?? end), MIN_SECONDS), WINDOW_SECONDS), end];
}

/** Returns the time of day, unless the right edge would cut it off. */
function timeLabel(chart: uPlot, time: number): string {
  const margin = chart.bbox.width / devicePixelRatio - chart.valToPos(time, "x");
  return margin < 24 ? "" : new Date(time * 1000).toISOString().slice(11, 19);
}

/** Returns the indexes of the values that have no neighbor, and so are part of no line. */
function isolatedPoints(chart: uPlot, series: number): number[] {
  const values = Array.from(chart.data[series], (value) => typeof value === "number");
  return values.flatMap((isSet, i) => (isSet && !values[i - 1] && !values[i + 1] ? i : []));
}
