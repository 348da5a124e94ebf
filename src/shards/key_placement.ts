/**
 * Where virtual actors belong: with the owner of the shard that their key hashes to. So the committed table says where each
 * runs, and a new place asks the old one to let go first.
 */
import { emptyTable, type ShardEntry, type ShardTable } from '../cluster/index.ts';
import { xxHash64 } from '../model/index.ts';
import type { VirtualOptions } from '../runtime/index.ts';

/** How long a new place waits for the old one to let go. */
const handOffDeadlineMs = 2_000;

export class KeyPlacement {
  #table: ShardTable = emptyTable(1);
  readonly #placedBy: (key: string) => string;

  /** Keys for which `placedBy` returns the same text run on the same node. */
  constructor(placedBy: (key: string) => string = (key) => key) {
    this.#placedBy = placedBy;
  }

  setTable(table: ShardTable): void {
    this.#table = table;
  }

  shardOf(key: string): number {
    return shardOf(this.#table, this.#placedBy(key));
  }

  get options(): Pick<VirtualOptions<never>, 'place' | 'handOff'> {
    return {
      place: (key) => {
        const owner = entryOf(this.#table, this.#placedBy(key))?.owner;
        return owner === '' ? undefined : owner;
      },
      handOff: {
        // Not the owner in the table before: this node may have missed tables, or have started just now. Who owned the
        // shard and does not know yet that it no longer does still has data of it.
        previous: (key) => {
          const { replicas = [], holders = [] } = entryOf(this.#table, this.#placedBy(key)) ?? {};
          return [...replicas, ...holders];
        },
        version: () => this.#table.version,
        deadlineMs: handOffDeadlineMs,
      },
    };
  }
}

const shardOf = ({ shards }: ShardTable, key: string): number =>
  Number(xxHash64([key]) % BigInt(shards.length));

const entryOf = (table: ShardTable, key: string): ShardEntry | undefined => table.shards[shardOf(table, key)];
