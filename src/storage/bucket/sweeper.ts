/**
 * Deletes the objects that no manifest names. It goes by the pointers of one moment, and waits only for the queries that began
 * before it: an object whose revision has been passed can never be committed, however slow its writer is.
 */

import type { BucketClaim } from '../../cluster/index.ts';
import type { BucketState } from '../shards/index.ts';
import { parseName } from './manifest.ts';
import type { BucketParts } from './parts.ts';
import { assertNotRolledBack } from './rollback.ts';

const deletesAtOnce = 8;

const revisionsOf = ({ pointers }: BucketState): number =>
  pointers.reduce((sum, { revision }) => sum + revision, 0);

export class Sweeper {
  readonly #parts: BucketParts;
  #planned: { readonly state: BucketState; readonly dueMs: number } | undefined;

  constructor(parts: BucketParts) {
    this.#parts = parts;
  }

  /** Makes no request unless a pointer has changed since the last sweep. The state must have a claim. */
  async step(current: BucketState): Promise<void> {
    const { raft, clock, settings } = this.#parts;
    const earlier = this.#planned?.state;
    if (
      earlier?.swept !== current.swept ||
      earlier.claim?.number !== current.claim?.number ||
      earlier.generation !== current.generation
    )
      this.#planned = undefined;
    if (current.swept >= revisionsOf(current) || current.pointers.every(({ manifest }) => manifest === ''))
      return;
    this.#planned ??= { state: await raft.sync(), dueMs: clock.monotonicMs() + settings.deleteDelayMs };
    const { state, dueMs } = this.#planned;
    if (clock.monotonicMs() < dueMs) return;
    try {
      await this.#sweep(state);
    } catch (error) {
      // Another node's sweep may have deleted these manifests.
      if (state.pointers.some(({ manifest }) => this.#parts.objects.damaged.has(manifest)))
        this.#planned = undefined;
      throw error;
    }
    this.#planned = undefined;
    await raft.change({ type: 'swept', swept: revisionsOf(state) });
  }

  async #sweep({ pointers, claim }: BucketState): Promise<void> {
    const { objects, view, log } = this.#parts;
    await assertNotRolledBack(this.#parts);
    const used = new Set(pointers.flatMap(({ manifest }) => manifest || []));
    for (const name of [...used])
      for (const { id } of (await objects.readManifest(name)).entries) used.add(id);
    const isGarbage = (key: string): boolean => {
      const parsed = parseName(key);
      if (parsed === undefined || used.has(parsed.name) || parsed.shards > pointers.length) return false;
      return parsed.shards < pointers.length || parsed.revision <= (pointers[parsed.shard]?.revision ?? 0);
    };
    // Manifests go first, so that a takeover finds none whose blocks are gone.
    for (const folder of ['manifests', 'blocks']) {
      const keys = (await objects.client.list(folder)).filter(isGarbage);
      if (keys.length === 0) continue;
      // After the listing, which thus has no object of a cluster that has taken over.
      await objects.assertClaim({ ...(claim as BucketClaim), clusterId: view.clusterId });
      for (let at = 0; at < keys.length; at += deletesAtOnce)
        await Promise.all(keys.slice(at, at + deletesAtOnce).map((key) => objects.client.delete(key)));
      log.info({ folder, objects: keys.length }, 'Deleted unused objects from the bucket');
    }
  }
}
