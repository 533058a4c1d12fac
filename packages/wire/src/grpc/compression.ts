/**
 * The interface for message compression; codecs are injected because they are platform-specific. Incoming messages are
 * decompressed. Outgoing messages are never compressed, which every peer accepts.
 */

/** Decompresses messages of one `grpc-encoding`. */
export interface MessageCodec {
  /** The encoding's name, such as `gzip`. */
  readonly name: string;
  /**
   * Returns the decompressed message, `tooLarge` if it would exceed `sizeMax` bytes, or `invalid` if the input is
   * malformed. Must stop decompressing soon after `sizeMax` bytes.
   */
  decompress(message: Uint8Array, sizeMax: number): Uint8Array | "tooLarge" | "invalid";
}
