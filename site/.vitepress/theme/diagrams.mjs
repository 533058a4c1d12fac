// Draws Mermaid diagrams in the browser. The library is part of the site, and loads only on a page with a diagram.
import mermaidUrl from "@mermaid-js/tiny/dist/mermaid.tiny.js?url";

/** The narrowest that a diagram is drawn, as a share of its natural width. On a phone it scrolls instead. */
const scaleMin = 0.7;

let loading;
let drawnCount = 0;

/** Draws, or draws again, every diagram of the current page. */
export async function drawDiagrams(isDark) {
  const diagrams = document.querySelectorAll(".diagram");
  if (diagrams.length === 0) return;

  loading ??= loadMermaid();
  const mermaid = await loading;
  mermaid.initialize({ startOnLoad: false, theme: isDark ? "dark" : "neutral" });

  for (const diagram of diagrams) {
    const { svg } = await mermaid.render(`diagram-${drawnCount++}`, diagram.dataset.source);
    diagram.innerHTML = svg;

    const drawing = diagram.firstElementChild;
    drawing.style.minWidth = `${drawing.viewBox.baseVal.width * scaleMin}px`;
  }
}

function loadMermaid() {
  return new Promise((resolve, reject) => {
    const script = document.createElement("script");
    script.src = mermaidUrl;
    script.onload = () => resolve(globalThis.mermaid);
    script.onerror = () => reject(new Error(`cannot load ${mermaidUrl}`));
    document.head.append(script);
  });
}
