/** The bar above every view: navigation, cluster health, the current user and the colour scheme. */
import { useEffect, useState } from "preact/hooks";
import { keepText, keptText, showTheme, type Theme } from "../adapters/index.ts";
import type { Assessment } from "../cluster/index.ts";
import { StateMark, useApp } from "../ui/index.ts";
import type { Session } from "./use-session.ts";

const views = [
  ["cluster", "Cluster"],
  ["graphs", "Graphs"],
  ["keys", "Keys"],
  ["live", "Live"],
  ["operations", "Operations"],
  ["users", "Users"],
] as const;

/** The props of `TopBar`: the current view, the cluster's health summary and the user's session. */
export interface TopBarOptions {
  readonly view: string;
  readonly judgement: Assessment | undefined;
  readonly isReadOnly: boolean;
  readonly session: Session;
}

/** Shows the top bar of the dashboard, with the navigation links to the views. */
export function TopBar({ view, judgement, isReadOnly, session }: TopBarOptions) {
  const { clusterName } = useApp();
  return (
    <header class="top">
      {clusterName !== undefined && (
        <bdi class="cluster-name" title={clusterName}>
          {clusterName}
        </bdi>
      )}
      <nav aria-label="Views">
        {views.map(([name, words]) => (
          <a key={name} href={`#${name}`} aria-current={name === view ? "page" : undefined}>
            {words}
          </a>
        ))}
      </nav>
      <span class="spring" />
      {judgement !== undefined && view !== "cluster" && (
        <a class="state" href="#cluster">
          <StateMark state={judgement.state} /> {judgement.title}
        </a>
      )}
      {isReadOnly && <span class="hint">read-only</span>}
      {session.userName !== undefined && (
        <button type="button" class="quiet" onClick={session.logOut}>
          Log out <bdi>{session.userName}</bdi>
        </button>
      )}
      <ThemeSwitch />
    </header>
  );
}

const themes = { system: "light", light: "dark", dark: "system" } as const;
const themeWords = { system: "Auto", light: "Light", dark: "Dark" };

function ThemeSwitch() {
  const [theme, setTheme] = useState<Theme>(() => {
    const kept = keptText("etcd-theme", "always");
    return kept === "light" || kept === "dark" ? kept : "system";
  });
  useEffect(() => {
    showTheme(theme);
    keepText("etcd-theme", theme === "system" ? undefined : theme, "always");
  }, [theme]);
  return (
    <button
      type="button"
      class="quiet theme"
      title="Theme: auto, light or dark"
      onClick={() => setTheme(themes[theme])}
    >
      <svg class="mark" viewBox="0 0 12 12" aria-hidden="true">
        <circle class="ring" cx="6" cy="6" r="4.5" />
        <path d="M6 1.5a4.5 4.5 0 0 1 0 9Z" />
      </svg>
      <span class="unseen">Theme: </span> <span>{themeWords[theme]}</span>
    </button>
  );
}
