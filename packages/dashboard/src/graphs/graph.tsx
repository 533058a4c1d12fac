/** A graph with a title, and a legend that shows the values under the pointer, or else the latest ones. */
import { useEffect, useRef, useState } from "preact/hooks";
import { onResize, onThemeChange, openPlot, type Plot, type PlotData, type PlotLine } from "../adapters/index.ts";
import { formatTime } from "../lib/format.ts";
import { useApp } from "../ui/index.ts";

/** A line of a graph, with its name and its value at each timestamp. */
export interface GraphLine extends PlotLine {
  readonly name: string;
  readonly values: readonly (number | null)[];
  /** Whether the line's member is reachable. If it is not, the legend does not show the last value as current. */
  readonly isLive: boolean;
}

/** The lines to draw, and how to format their values. */
export interface GraphOptions {
  readonly title: string;
  readonly timesMs: readonly number[];
  readonly lines: readonly GraphLine[];
  readonly marksMs: readonly number[];
  readonly format: (value: number) => string;
  /** Whether axis ticks are at powers of two, as for byte sizes. */
  readonly isBinary?: boolean;
  readonly heightPx?: number;
}

/** Draws lines over time, with a legend. */
export function Graph({ title, timesMs, lines, marksMs, format, isBinary = false, heightPx = 170 }: GraphOptions) {
  const [point, setPoint] = useState<number | undefined>();
  const step = point !== undefined && point < timesMs.length ? point : undefined;
  const { isConnected } = useApp();
  const current = (line: GraphLine) => (isConnected ? currentValue(line) : undefined);
  const shown = lines.map((line) => (step === undefined ? current(line) : line.values[step]));
  return (
    <figure class="graph">
      <figcaption>
        <h3>{title}</h3>
        {step !== undefined && <time>{formatTime(timesMs[step]!)}</time>}
      </figcaption>
      <Canvas
        data={{ timesMs, values: lines.map(({ values }) => values), marksMs }}
        lines={lines}
        format={format}
        isBinary={isBinary}
        heightPx={heightPx}
        setPoint={setPoint}
      />
      <ul class="legend">
        {lines.map(({ name, color, isDashed }, at) => (
          <li key={name}>
            <span class={isDashed ? "swatch dashed" : "swatch"} style={{ color: `var(${color})` }} aria-hidden="true" />
            {name} <b>{shown[at] == null ? "–" : format(shown[at])}</b>
          </li>
        ))}
      </ul>
    </figure>
  );
}

interface CanvasOptions extends Pick<GraphOptions, "lines" | "format"> {
  readonly data: PlotData;
  readonly heightPx: number;
  readonly isBinary: boolean;
  readonly setPoint: (step: number | undefined) => void;
}

function Canvas({ data, lines, format, isBinary, heightPx, setPoint }: CanvasOptions) {
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot>(undefined);
  const latest = useRef(data);
  latest.current = data;
  const [theme, setTheme] = useState(0);
  const shape = `${theme} ${lines.map(({ color, isDashed }) => `${color}${isDashed}`).join()}`;
  useEffect(() => onThemeChange(() => setTheme((before) => before + 1)), []);
  useEffect(() => {
    const canvas = element.current;
    // The user may have switched to another view before this one was drawn.
    if (canvas === null) return;
    let end = () => {};
    let isOver = false;
    const options = { element: canvas, lines, heightPx, format, isBinary, onPoint: setPoint };
    void openPlot(options).then((drawn) => {
      if (isOver) return drawn.remove();
      plot.current = drawn;
      drawn.show(latest.current);
      const stop = onResize(canvas, ({ widthPx }) => drawn.fit(widthPx));
      end = () => {
        stop();
        drawn.remove();
      };
    });
    return () => {
      isOver = true;
      plot.current = undefined;
      end();
    };
  }, [shape]);
  useEffect(() => plot.current?.show(data));
  return <div ref={element} class="canvas" aria-hidden="true" />;
}

/** Maximum age, in samples, of a value that the legend shows as current. */
const recentSteps = 5;

function currentValue({ values, isLive }: GraphLine): number | null | undefined {
  return isLive ? values.slice(-recentSteps).findLast((value) => value !== null) : undefined;
}
