/**
 * Draws an SVG bar chart of the ratios of etcd-ts to Go etcd. It has its own background, so it is legible on light and
 * dark pages.
 */
import { brief, type Comparison } from "../../measuring/comparison.ts";

const width = 760;
const rowHeight = 28;
const barHeight = 18;
const top = 64;
const barsLeft = 250;
const barsWidth = 330;
const colours = { ahead: "#0969da", behind: "#bc4c00", text: "#1f2328", faint: "#59636e" } as const;

/**
 * Returns the chart as an SVG document. It assumes that lower is better, and leaves out figures that are 0 for Go etcd.
 */
export function ratioChart(title: string, comparisons: readonly Comparison[]): string {
  const rows = comparisons.filter(({ etcd }) => etcd > 0);
  const widthOfOne = barsWidth / Math.max(1, ...rows.map(({ ours, etcd }) => ours / etcd));
  const etcdX = (barsLeft + widthOfOne).toFixed(1);
  const bottom = top + rows.length * rowHeight;
  const height = bottom + 12;

  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" ` +
      `viewBox="0 0 ${width} ${height}" role="img" font-family="sans-serif" font-size="13" ` +
      `fill="${colours.text}">`,
    `<title>${title}</title>`,
    `<rect width="${width}" height="${height}" rx="6" fill="#fff"/>`,
    `<text x="16" y="26" font-size="15" font-weight="bold">${title}</text>`,
    `<text x="${width - 16}" y="${top - 10}" text-anchor="end" fill="${colours.faint}">etcd-ts / etcd</text>`,
    `<text x="${etcdX}" y="${top - 10}" text-anchor="middle" fill="${colours.faint}">etcd = 1</text>`,
    ...rows.flatMap((row, index) => drawRow(row, { y: top + index * rowHeight, widthOfOne })),
    `<path d="M${etcdX} ${top - 5}V${bottom}" stroke="${colours.text}" stroke-dasharray="3 3"/>`,
    "</svg>\n",
  ].join("\n");
}

function drawRow({ name, ours, etcd }: Comparison, { y, widthOfOne }: { y: number; widthOfOne: number }): string[] {
  const ratio = ours / etcd;
  const colour = ratio <= 1 ? colours.ahead : colours.behind;
  const textY = y + barHeight - 4;

  return [
    `<text x="${barsLeft - 10}" y="${textY}" text-anchor="end">${name}</text>`,
    `<rect x="${barsLeft}" y="${y}" width="${(ratio * widthOfOne).toFixed(1)}" height="${barHeight}" ` +
      `fill="${colour}"/>`,
    `<text x="${barsLeft + barsWidth + 12}" y="${textY}" font-weight="bold">${ratio.toFixed(2)}</text>`,
    `<text x="${width - 16}" y="${textY}" text-anchor="end" ` +
      `fill="${colours.faint}">${brief(ours)} / ${brief(etcd)}</text>`,
  ];
}
