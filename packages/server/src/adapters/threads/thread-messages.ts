/**
 * The data with which an I/O thread starts, and the messages that `postMessage` carries in addition to the records of
 * `protocol.ts`.
 */
import type { Socket } from "node:net";
import type { WireLimits } from "@etcd-ts/wire";
import type { LogFields, Logger } from "../../ports/index.ts";
import type { HeapUse } from "../os/heap-use.ts";
import type { TlsSnapshot } from "../tls/tls-context.ts";
import type { ChannelMemory } from "./channel/channel.ts";

/** The settings of an I/O thread's gRPC server. */
export interface ThreadSettings {
  /** The registered gRPC methods. Records refer to a method by its index in this list. */
  readonly routes: readonly { readonly path: string; readonly kind: "unary" | "stream" }[];
  readonly limits: Partial<WireLimits>;
  /** The memory budgets, in bytes, for all threads together. They are infinite if there is no memory limit. */
  readonly budgets: { readonly uploadBytes: number; readonly connectionBytes: number; readonly responseBytes: number };
  /** The memory of the `SharedState`. */
  readonly shared: SharedArrayBuffer;
  /** This thread's slot in the `SharedState`. */
  readonly slot: number;
}

/** The data with which an I/O thread starts. */
export interface ThreadData {
  readonly memory: ChannelMemory;
  readonly settings: ThreadSettings;
}

/** The settings of a listener, as an I/O thread applies them. */
export interface ListenerSettings {
  readonly tls: TlsSnapshot | undefined;
  readonly allowsPlain: boolean;
  /** Maximum size in bytes of an HTTP request body. Undefined if the listener serves only gRPC. */
  readonly bodySizeMax: number | undefined;
}

/** The message that tells the other thread to poll the channel. A number is the cheapest value to post. */
export const notification = 0;

/** The messages to an I/O thread. */
export type ThreadCommand =
  | typeof notification
  /** Sent before the first connection of a listener, and before the first one after its certificates have changed. */
  | { readonly kind: "setListener"; readonly listenerId: number; readonly settings: ListenerSettings }
  | { readonly kind: "accept"; readonly listenerId: number; readonly id: number; readonly socket: Socket }
  | { readonly kind: "closeListener"; readonly listenerId: number };

/** The messages from an I/O thread. */
export type ThreadMessage =
  | typeof notification
  | { readonly kind: "log"; readonly level: keyof Logger; readonly message: string; readonly fields?: LogFields }
  | { readonly kind: "heap"; readonly use: HeapUse };
