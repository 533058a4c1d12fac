// Builds the dashboard. All its URLs are relative, so that it works below any path.
import { defineConfig } from "vite";

export default defineConfig({
  base: "./",
  // The output goes next to the compiled tests.
  build: {
    outDir: "dist/page",
    emptyOutDir: true,
    // These are the first browser versions that support the CSS function `light-dark()`, which the style sheet uses.
    target: ["chrome123", "firefox120", "safari17.5"],
    // Inlined assets would violate the content security policy.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    // Turn off the plugin timing warnings. On a busy machine they would only be noise for a user who starts a server.
    rolldownOptions: { checks: { pluginTimings: false } },
  },
});
