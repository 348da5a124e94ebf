/** Reads a long list of the Prometheus API item by item, so that only the wanted fields stay in memory. */
import { concatBytes, InputBudget, noteStreamed, parseJsonReply } from '../../../../lib/base/index.ts';
import { decodeBytes } from '../../../../lib/model/index.ts';
import { incompleteResponse } from './source_error.ts';

/** The items are those of `{"data": {"name": [...]}}`. */
const itemDepth = 4;
const [quote, backslash, openBrace, closeBrace, openBracket, closeBracket] = Buffer.from('"\\{}[]');

/** Turns a response into the same response with `shrink(item)` in place of each item. */
export class ListShrinker {
  readonly #shrink: (item: never) => unknown;
  /** Undefined between items. */
  #item: { readonly pieces: Uint8Array[]; readonly budget: InputBudget } | undefined;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  constructor(shrink: (item: never) => unknown) {
    this.#shrink = shrink;
  }

  /** The next bytes of the shorter response. Throws InputLimitError or SourceError. */
  take(chunk: Uint8Array): Uint8Array {
    const output: Uint8Array[] = [];
    let from = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at];
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === quote) this.#isInString = !this.#isInString;
      else if (this.#isInString) this.#isEscaped = byte === backslash;
      else if (byte === openBrace || byte === openBracket) {
        if (++this.#depth !== itemDepth || byte !== openBrace) continue;
        output.push(chunk.subarray(from, at));
        from = at;
        this.#item = { pieces: [], budget: new InputBudget('an item of the response') };
      } else if (
        (byte === closeBrace || byte === closeBracket) &&
        this.#depth-- === itemDepth &&
        this.#item
      ) {
        output.push(this.#shrunk([...this.#item.pieces, chunk.subarray(from, at + 1)]));
        from = at + 1;
        this.#item = undefined;
      }
    }
    this.#item?.budget.take(3 * (chunk.length - from));
    (this.#item?.pieces ?? output).push(chunk.subarray(from));
    noteStreamed(chunk.length);
    // A small Buffer would keep its pool in memory, and with it the whole items.
    return concatBytes(output);
  }

  #shrunk(pieces: readonly Uint8Array[]): Buffer {
    try {
      const item = parseJsonReply(decodeBytes(Buffer.concat(pieces)));
      return Buffer.from(JSON.stringify(this.#shrink(item as never)));
    } catch (error) {
      throw error instanceof SyntaxError
        ? incompleteResponse(`its JSON is invalid: ${error.message}`)
        : error;
    }
  }
}
