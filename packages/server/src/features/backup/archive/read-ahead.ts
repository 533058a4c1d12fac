/** Overlaps downloads with each other and with the work of their consumer. */

/** An item whose download has started. The consumer may ignore `result`. */
export interface Started<Item, Result> {
  readonly item: Item;
  readonly result: Promise<Result>;
}

/**
 * Yields the items in order, each with the promise of its `read`. Starts `read` for up to `count` items ahead of the
 * consumer.
 */
export async function* readAhead<Item, Result>(
  items: AsyncIterable<Item> | Iterable<Item>,
  count: number,
  read: (item: Item) => Promise<Result>,
): AsyncGenerator<Started<Item, Result>> {
  const started: Started<Item, Result>[] = [];
  for await (const item of items) {
    const result = read(item);
    // A failure is reported when the consumer awaits the result, and must not count as unhandled before that.
    result.catch(() => {});
    started.push({ item, result });
    if (started.length > count) yield* started.splice(0, 1);
  }
  yield* started;
}
