export { browse, browseSorted } from "./browse.ts";
export { type HistoryOptions, readHistory } from "./history.ts";
export { type Folder, type ListOptions, listItems } from "./list-items.ts";
export { isTooLarge, type ReadPage, readKeys, type SkipOptions } from "./read-keys.ts";
export { scanHistory } from "./scan-history.ts";
