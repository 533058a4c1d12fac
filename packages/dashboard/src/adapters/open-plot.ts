/** Loads the plotting code on demand, because it is more than half of the page's code and only some views need it. */
import type { Plot, PlotOptions } from "./plot.ts";

/** Creates a graph inside an element. */
export async function openPlot(options: PlotOptions): Promise<Plot> {
  const { Plot: Drawn } = await import("./plot.ts");
  return new Drawn(options);
}
