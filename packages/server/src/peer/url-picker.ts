/** The URLs of a peer. When the current one fails, the next is tried. */
export class UrlPicker {
  #urls: readonly string[];
  #at = 0;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  get all(): readonly string[] {
    return this.#urls;
  }

  /** The address to use now; undefined when the peer has none. */
  get current(): string | undefined {
    return this.#urls[this.#at];
  }

  update(urls: readonly string[]): void {
    this.#urls = urls;
    this.#at = 0;
  }

  /** Switches to the next URL if the one that failed is still the current one. */
  failed(url: string): void {
    if (this.current === url) this.#at = (this.#at + 1) % Math.max(1, this.#urls.length);
  }
}
