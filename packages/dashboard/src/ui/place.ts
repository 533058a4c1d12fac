/** Locations in the page, encoded in the URL after `#`: a view, a part of it, and the selected item. */
import { useEffect, useState } from "preact/hooks";
import { currentPlace, onMove } from "../adapters/index.ts";

/** A parsed URL fragment of the form `view/part?about`, where `about` holds the query parameters. */
export interface Place {
  readonly view: string;
  readonly part: string;
  readonly about: URLSearchParams;
}

/** Returns the URL fragment for a location. */
export function placeText(path: string, about: Readonly<Record<string, string | undefined>> = {}): string {
  const given = Object.entries(about).filter((entry): entry is [string, string] => Boolean(entry[1]));
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given)}`;
}

/** Parses the URL fragment into a location. */
export function parsePlace(text: string): Place {
  const [path = "", about = ""] = text.split(/\?(.*)/s);
  const [view = "", part = ""] = path.split("/");
  return { view, part, about: new URLSearchParams(about) };
}

/** Returns the location in the current URL, and re-renders the view when it changes. */
export function usePlace(): Place {
  const [text, setText] = useState(currentPlace);
  useEffect(() => onMove(() => setText(currentPlace())), []);
  return parsePlace(text);
}
