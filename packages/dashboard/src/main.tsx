/** The dashboard's entry point, which connects the views to the browser adapters. */
import { render } from "preact";
import { readLines, sendRequest, viewRoot } from "./adapters/index.ts";
import { Connection } from "./api/index.ts";
import { Dashboard } from "./shell/index.ts";

render(<Dashboard connection={new Connection({ sendRequest, readLines })} />, viewRoot());
