// VitePress's default theme, with diagrams and with the system's fonts.
import { onContentUpdated, useData } from "vitepress";
import DefaultTheme from "vitepress/theme-without-fonts";
import { h, watch } from "vue";
import { drawDiagrams } from "./diagrams.mjs";
import "./style.css";

export default {
  extends: DefaultTheme,
  Layout: {
    setup() {
      const { isDark } = useData();
      const draw = () => drawDiagrams(isDark.value);
      onContentUpdated(draw);
      watch(isDark, draw);

      return () => h(DefaultTheme.Layout);
    },
  },
};
