/**
 * Places each virtual actor on the owner of the shard that its key hashes to. The committed table thus decides where
 * it runs, and a new node first asks the old one to release it.
 */
import { emptyTable, type ShardEntry, type ShardTable } from '../../cluster/index.ts';
import { xxHash64 } from '../../lib/model/index.ts';
import type { VirtualOptions } from '../../lib/runtime/index.ts';

/** How long the new node waits for the old one to release the actor. */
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
        // The previous table's owner is not enough: this node may have missed tables or just started. An owner that has
        // given its replica away is not asked, and stops when it sees the table. Until then its epoch is fenced.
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
