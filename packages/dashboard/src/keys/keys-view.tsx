/**
 * The keys view: a tree on the left, and the selected key on the right. Both are in the URL, so they can be shared as a
 * link.
 */
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { moveTo, oncePerFrame } from "../adapters/index.ts";
import type { ByteString } from "../lib/byte-string.ts";
import { bytesOfShown, shownText } from "../lib/shown-text.ts";
import { KeyText, type Place, placeText, useApp, useRequest } from "../ui/index.ts";
import { Finder } from "./finder.tsx";
import { KeyPane } from "./key-pane.tsx";
import type { Extent, GoToKeys, KeySpace, MeasuredPrefix } from "./key-space.ts";
import { keySpace2 } from "./key-space-2.ts";
import { keySpace3 } from "./key-space-3.ts";
import { KeyTree } from "./key-tree.ts";
import { NewKey } from "./new-key.tsx";
import { useBulkActions } from "./use-bulk-actions.tsx";

/** Returns the URL fragment that selects a key and lists the other keys in its folder. */
export function placeOfKey(key: ByteString): string {
  const folder = key.slice(0, key.lastIndexOf("/") + 1);
  return placeText("keys/v3", { prefix: shownText(folder), key: shownText(key) });
}

/** Shows the key browser for the v3 or the v2 key space. */
export function KeysView({ place }: { readonly place: Place }) {
  const { connection } = useApp();
  const [separator, setSeparator] = useState("/");
  const [v2Login, setV2Login] = useState<string>();
  const [isAdding, setAdding] = useState(false);
  const isV2 = place.part === "v2";
  const space = useMemo(
    () => (isV2 ? keySpace2(connection, v2Login) : keySpace3(connection, separator)),
    [connection, isV2, v2Login, separator],
  );
  const [typed, chosen] = ["prefix", "key"].map((name) => bytesOfShown(place.about.get(name) ?? ""));
  const prefix = space.normalize(typed!);
  const showsDeleted = !isV2 && place.about.has("deleted");
  const go: GoToKeys = (to) => {
    const about = { prefix, key: chosen!, showsDeleted, ...to };
    const text = placeText(`keys/${space.name}`, {
      prefix: shownText(about.prefix),
      key: shownText(about.key),
      deleted: about.showsDeleted ? "1" : undefined,
    });
    // Typing replaces the history entry, so that Back does not step through each letter.
    moveTo(text, { replace: to.key === undefined });
  };
  const { tree, asked, again, onCount, searchTurn } = useTree(space, prefix);
  const bulk = useBulkActions(space, again);
  useV2Instead(place.part === "" && place.about.size === 0 && asked.value?.keys === 0 && !isAdding);
  const created = (key: ByteString) => {
    onCount(key, 1);
    go({ key });
  };
  return (
    <div class={chosen ? "keys with-key" : "keys"}>
      <Finder
        space={space}
        prefix={prefix}
        asked={asked}
        tree={tree}
        searchTurn={searchTurn}
        onRefresh={again}
        onBegin={bulk.begin}
        notice={bulk.notice}
        showsDeleted={showsDeleted}
        chosen={chosen!}
        onGo={go}
        onSeparator={setSeparator}
        onV2Login={setV2Login}
        onAdd={() => setAdding(true)}
      />
      {chosen ? (
        <KeyPane
          key={`${space.name} ${chosen}`}
          space={space}
          onCount={onCount}
          name={chosen}
          onClose={() => go({ key: "" })}
        />
      ) : (
        <p class="empty pane">Select a key to see its value, history and time to live (TTL).</p>
      )}
      {bulk.dialog}
      {isAdding && <NewKey space={space} prefix={prefix} onClose={() => setAdding(false)} onCreated={created} />}
    </div>
  );
}

/** Moves to the v2 keys, if there are any that the user may read. */
function useV2Instead(isWanted: boolean): void {
  const { connection } = useApp();
  const look = async (signal: AbortSignal) => {
    if (!isWanted) return;
    const { children } = await keySpace2(connection, undefined).load({
      prefix: "/",
      after: undefined,
      offset: undefined,
      limit: 1,
    });
    if (children.length > 0 && !signal.aborted) moveTo("keys/v2", { replace: true });
  };
  useRequest(look, { about: [isWanted] });
}

/** How often to poll for changed keys. */
const lookMs = 2_000;

/** A `KeyTree`, together with what it shows as of its last refresh. */
interface MeasuredTree extends MeasuredPrefix {
  readonly tree: KeyTree;
}

/**
 * Creates a `KeyTree` once the number of keys is known, keeps the tree up to date, and re-renders when its rows change.
 */
function useTree(space: KeySpace, prefix: ByteString) {
  const [, redraw] = useState(0);
  const [searchTurn, setSearchTurn] = useState(0);
  // The previous tree stays visible until the one for the newly typed prefix is ready.
  const last = useRef<MeasuredTree>(undefined);
  const isOutdated = useRef(false);
  const make = ({ keys }: Extent): KeyTree => {
    const onChange = oncePerFrame(() => redraw((before) => before + 1));
    const options = { prefix, keys, separator: space.separator, open: last.current?.tree.open ?? [] };
    return new KeyTree(options, { load: space.load, countBefore: space.countBefore, onChange });
  };
  const asked = useRequest(
    async (signal): Promise<MeasuredTree> => {
      const extent = await space.measure(prefix, signal);
      const before = last.current;
      const isSame = before?.space === space && before.prefix === prefix && !isOutdated.current;
      if (isSame && before.revision !== extent.revision) await before.tree.refresh();
      signal.throwIfAborted();
      isOutdated.current = false;
      last.current = { ...extent, space, prefix, tree: isSame ? before.tree : make(extent) };
      return last.current;
    },
    { everyMs: lookMs, about: [space, prefix] },
  );
  useEffect(() => last.current?.tree.retry(), [useApp()]);
  const again = () => {
    isOutdated.current = true;
    asked.again();
    setSearchTurn(searchTurn + 1);
  };
  const onCount = (key: ByteString, change: 1 | -1) => {
    last.current?.tree.count(key, change);
    setSearchTurn(searchTurn + 1);
  };
  const isRefused = asked.value === undefined && asked.error !== undefined;
  return { asked, tree: isRefused ? undefined : last.current?.tree, again, onCount, searchTurn };
}

/** Shows a v3 key as a link to its page. */
export function KeyLink({ bytes }: { readonly bytes: ByteString }) {
  return (
    <a href={`#${placeOfKey(bytes)}`}>
      <KeyText bytes={bytes} />
    </a>
  );
}
