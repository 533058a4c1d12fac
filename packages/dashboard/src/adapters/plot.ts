/**
 * Draws time-series line graphs on a canvas with uPlot. Colours come from the style sheet, so that they match the
 * page's theme.
 */
import UPlot from "uplot";
import { formatTime } from "../lib/format.ts";

/** One line of a graph. */
export interface PlotLine {
  /** The name of a CSS custom property that holds a colour. */
  readonly color: string;
  readonly isDashed?: boolean;
}

/** The initial options of a graph. */
export interface PlotOptions {
  readonly element: HTMLElement;
  readonly lines: readonly PlotLine[];
  readonly heightPx: number;
  /** Formats a value for the axis. */
  readonly format: (value: number) => string;
  /** Whether axis ticks are at powers of two, as for byte sizes. */
  readonly isBinary: boolean;
  /**
   * Called with the index of the sample under the pointer, or with undefined when the pointer leaves the graph. All
   * graphs share one cursor.
   */
  readonly onPoint: (step: number | undefined) => void;
}

/** The values to plot: one per line and timestamp. */
export interface PlotData {
  /** The timestamps of the values, in milliseconds since the Unix epoch. */
  readonly timesMs: readonly number[];
  readonly values: readonly (readonly (number | null)[])[];
  /** Timestamps at which to draw vertical markers. */
  readonly marksMs: readonly number[];
}

const sharedCursor = "etcd";
const leftPx = 58;
const spanSecondsMin = 10;

/** A graph that is drawn in a DOM element until `remove` is called. Its colours are fixed when it is created. */
export class Plot {
  readonly #plot: UPlot;
  readonly #colorOf: ColorReader;
  #marksMs: readonly number[] = [];

  constructor(options: PlotOptions) {
    const { element, heightPx, onPoint } = options;
    this.#colorOf = colorReader(element);
    this.#plot = new UPlot(
      {
        width: Math.max(element.clientWidth, 100),
        height: heightPx,
        padding: [8, 28, 0, 0],
        legend: { show: false },
        cursor: { sync: { key: sharedCursor }, drag: { x: false, y: false }, points: { size: 5 } },
        scales: {
          x: { time: true, range: timeRange },
          y: { range: (_plot, _least, most) => [0, most > 0 ? most * 1.1 : 1] },
        },
        series: [{}, ...options.lines.map((line) => seriesOf(line, this.#colorOf))],
        axes: axesOf(options, this.#colorOf),
        hooks: {
          setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)],
          draw: [(plot) => this.#drawMarks(plot)],
        },
      },
      undefined,
      element,
    );
  }

  /** Replaces the plotted data and redraws the graph. */
  show({ timesMs, values, marksMs }: PlotData): void {
    this.#marksMs = marksMs;
    this.#plot.setData([timesMs.map((ms) => ms / 1000), ...values] as unknown as UPlot.AlignedData);
  }

  /** Resizes the graph to the given width. */
  fit(widthPx: number): void {
    if (widthPx > 0 && widthPx !== this.#plot.width) this.#plot.setSize({ width: widthPx, height: this.#plot.height });
  }

  /** Removes the graph from its element. */
  remove(): void {
    this.#plot.destroy();
  }

  #drawMarks(plot: UPlot): void {
    const { ctx, bbox, scales } = plot;
    const { min = 0, max = 0 } = scales["x"]!;
    ctx.save();
    ctx.strokeStyle = this.#colorOf("--warn");
    ctx.lineWidth = devicePixelRatio;
    ctx.globalAlpha = 0.5;
    const visible = this.#marksMs.filter((atMs) => atMs / 1000 >= min && atMs / 1000 <= max);
    // Incidents come in bursts, so markers within a few pixels share one line.
    const places = new Set(visible.map((atMs) => 3 * Math.round(plot.valToPos(atMs / 1000, "x", true) / 3)));
    for (const x of places) {
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
    }
    ctx.restore();
  }
}

const powersOfTwo = Array.from({ length: 50 }, (_, power) => 2 ** power);

/**
 * uPlot's options for points. They draw a dot only for a value between two gaps, which would otherwise be invisible
 * because no line passes through it.
 */
const lonePoints: UPlot.Series.Points = {
  show: false,
  size: 4,
  filter: (plot, line) => {
    const values = plot.data[line]!;
    const isLone = (at: number) => values[at] != null && values[at - 1] == null && values[at + 1] == null;
    return Array.from(values.keys()).filter(isLone);
  },
};

function seriesOf({ color, isDashed = false }: PlotLine, colorOf: ColorReader): UPlot.Series {
  return { stroke: colorOf(color), width: 1.5, points: lonePoints, ...(isDashed ? { dash: [4, 3] } : {}) };
}

function axesOf({ element, format, isBinary }: PlotOptions, colorOf: ColorReader): UPlot.Axis[] {
  const font = `11px ${getComputedStyle(element).fontFamily}`;
  const look: UPlot.Axis = {
    font,
    stroke: colorOf("--quiet"),
    grid: { stroke: colorOf("--line"), width: 1 },
    ticks: { show: false },
  };
  return [
    { ...look, size: 26, space: 70, grid: { show: false }, values: (_plot, moments) => timesOf(moments) },
    {
      ...look,
      ...(isBinary ? { incrs: powersOfTwo } : {}),
      size: leftPx,
      space: 34,
      values: (_plot, values) => values.map(format),
    },
  ];
}

/**
 * Returns the range of the time axis. uPlot's default is empty without samples, and spans years for a single sample.
 */
function timeRange(plot: UPlot): UPlot.Range.MinMax {
  const times = plot.data[0] ?? [];
  const end = times[times.length - 1] ?? Date.now() / 1000;
  return [Math.min(times[0] ?? end, end - spanSecondsMin), end];
}

function timesOf(moments: readonly number[]): string[] {
  const hasSeconds = moments.some((at) => at % 60 !== 0);
  return moments.map((at) => formatTime(at * 1000).slice(0, hasSeconds ? 8 : 5));
}

/** Returns the current colour of a CSS custom property. */
type ColorReader = (variable: string) => string;

/**
 * Returns a caching `ColorReader`. It reads each colour from a temporary element, because the value depends on the
 * colour scheme.
 */
function colorReader(element: HTMLElement): ColorReader {
  const colors = new Map<string, string>();
  return (variable) => {
    const known = colors.get(variable);
    if (known !== undefined) return known;
    const wearer = element.appendChild(document.createElement("i"));
    wearer.style.color = `var(${variable})`;
    const { color } = getComputedStyle(wearer);
    wearer.remove();
    colors.set(variable, color);
    return color;
  };
}
