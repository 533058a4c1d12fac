/**
 * Validates and stores the peer's SETTINGS (RFC 9113 section 6.5). Values start at the RFC's defaults; unknown settings
 * are ignored.
 */
import { initialTableSizeBytes } from "../hpack/index.ts";
import { ErrorCode, initialWindowSizeBytes, SettingId, windowSizeMax } from "./frames.ts";

const frameSizeMin = 16384;
const frameSizeLimit = 2 ** 24 - 1;
const countedStreamsMax = 2 ** 31 - 1;

/** Maximum number of settings in one frame. A frame with more is rejected as a flood. */
const settingCountMax = 128;

/** Limits that the peer has set for what we send. */
export class PeerSettings {
  headerTableSize = initialTableSizeBytes;
  streamCountMax = countedStreamsMax;
  initialWindowSize = initialWindowSizeBytes;
  frameSizeMax = frameSizeMin;

  /**
   * Applies the settings in a SETTINGS payload in order. Returns the error code of the first invalid value, or
   * `noError`.
   */
  apply(bytes: Uint8Array, start: number, end: number): number {
    if ((end - start) % 6 !== 0) return ErrorCode.frameSizeError;
    if (end - start > 6 * settingCountMax) return ErrorCode.enhanceYourCalm;
    for (let at = start; at < end; at += 6) {
      const value = ((bytes[at + 2]! << 24) | (bytes[at + 3]! << 16) | (bytes[at + 4]! << 8) | bytes[at + 5]!) >>> 0;
      const error = this.#set((bytes[at]! << 8) | bytes[at + 1]!, value);
      if (error !== ErrorCode.noError) return error;
    }
    return ErrorCode.noError;
  }

  #set(id: number, value: number): number {
    if (id === SettingId.headerTableSize) this.headerTableSize = value;
    else if (id === SettingId.enablePush) return value > 1 ? ErrorCode.protocolError : ErrorCode.noError;
    else if (id === SettingId.maxConcurrentStreams) this.streamCountMax = Math.min(value, countedStreamsMax);
    else if (id === SettingId.initialWindowSize) return this.#setWindow(value);
    else if (id === SettingId.maxFrameSize) return this.#setFrameSize(value);
    return ErrorCode.noError;
  }

  #setWindow(value: number): number {
    if (value > windowSizeMax) return ErrorCode.flowControlError;
    this.initialWindowSize = value;
    return ErrorCode.noError;
  }

  #setFrameSize(value: number): number {
    if (value < frameSizeMin || value > frameSizeLimit) return ErrorCode.protocolError;
    // Keep sending frames of the default size, because larger frames bring no gain and increase head-of-line blocking
    // between streams.
    this.frameSizeMax = frameSizeMin;
    return ErrorCode.noError;
  }
}
