/** Graphs are drawn by the larger half of the page's code, which is fetched only for views that have some. */
import type { Plot, PlotOptions } from "./plot.ts";

/** Creates a graph inside an element. */
export async function openPlot(options: PlotOptions): Promise<Plot> {
  const { Plot: Drawn } = await import("./plot.ts");
  return new Drawn(options);
}
