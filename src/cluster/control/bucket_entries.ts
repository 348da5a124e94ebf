/** The entries of the `bucket` space: which manifest each shard has. See docs/design/bucket.md. */
import type { ShardTable } from '../ring/shard_table.ts';

/** The cluster's hold on a bucket. */
export interface BucketClaim {
  /** Grows by one with each change of this record. */
  readonly revision: number;
  /** These two are repeated in the bucket. The number tells the locations of one cluster apart. */
  readonly number: number;
  readonly generation: number;
  readonly location: string;
  readonly isRecalling: boolean;
  /** A copy of this cluster has used the bucket too. */
  readonly hasConflict?: true;
}

export interface BucketPointer {
  readonly revision: number;
  /** Empty if the shard never had one. */
  readonly manifest: string;
  readonly blocks: number;
  readonly bytes: number;
  /** A read outside this range needs none of the blocks. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** A manifest that this Raft group was about to write. */
interface Draft {
  readonly name: string;
  readonly revision: number;
}

/** For one revision of a shard. Further drafts are not recorded, so any manifest of that revision may then be the group's. */
export const draftsMax = 16;

/** The pointers that the next garbage collection goes by. */
interface SweepPlan {
  readonly atMs: number;
  readonly pointers: readonly Pick<BucketPointer, 'revision' | 'manifest'>[];
}

/** Where a node reaches the bucket. */
export interface BucketPlace {
  readonly address: string;
  /** The key of an object that the node writes if a member has another address. */
  readonly marker: string;
  readonly markersRead: readonly string[];
}

/** The settings of a node that has a bucket. */
interface BucketNode {
  /** 0: no limit. */
  readonly retentionMs: number;
  readonly hasSizeLimit: boolean;
  /** Only during a recall, which it pauses. */
  readonly isDiskLow: boolean;
  readonly afterMs: number;
  /** A stored entry may lack both. */
  readonly place?: BucketPlace;
  readonly startedAtMs?: number | undefined;
}

export interface BucketEntries {
  readonly claim: BucketClaim | undefined;
  /** By shard. Empty without a claim. */
  readonly pointers: readonly BucketPointer[];
  /** By shard, from the pointer's revision on. */
  readonly drafts: readonly (readonly Draft[])[];
  readonly sweep: SweepPlan | undefined;
  readonly nodes: ReadonlyMap<string, BucketNode>;
  /** The sum of the pointers' revisions that the last garbage collection went by. */
  readonly swept: number;
}

export type BucketChange =
  /** No effect unless it is the shard's next revision, in that epoch. */
  | {
      readonly type: 'pointer';
      readonly shard: number;
      readonly epoch: number;
      readonly pointer: BucketPointer;
    }
  /**
   * No effect unless it is the claim's next revision. Every shard's revision grows, which voids the work in flight.
   * `pointers` replace those of all shards. The series of `mixedJobs` may then be in any shard.
   */
  | {
      readonly type: 'claim';
      readonly claim: BucketClaim;
      readonly pointers?: readonly BucketPointer[];
      readonly mixedJobs?: readonly string[];
    }
  | { readonly type: 'node'; readonly nodeId: string; readonly node: BucketNode | undefined }
  /** Marks the claim of that revision, and leaves the pointers as they are. */
  | { readonly type: 'conflict'; readonly revision: number }
  | { readonly type: 'draft'; readonly shard: number; readonly draft: Draft }
  | { readonly type: 'planSweep'; readonly atMs: number }
  | { readonly type: 'swept'; readonly swept: number };

interface Entry {
  readonly key: string;
  readonly payload: Uint8Array;
  readonly expiresAtMs: number;
}

interface Space {
  get(key: string): Entry | undefined;
  put(entry: Entry): void;
  delete(key: string): void;
}

export const emptyPointer: BucketPointer = {
  revision: 0,
  manifest: '',
  blocks: 0,
  bytes: 0,
  fromMs: 0,
  toMs: 0,
};

const decoded = new WeakMap<Entry, unknown>();

function decode<T>(entry: Entry | undefined): T | undefined {
  if (entry === undefined) return undefined;
  if (!decoded.has(entry)) decoded.set(entry, JSON.parse(new TextDecoder().decode(entry.payload)));
  return decoded.get(entry) as T;
}

function put(space: Space, key: string, value: unknown): void {
  space.put({
    key,
    payload: new TextEncoder().encode(JSON.stringify(value)),
    expiresAtMs: Number.MAX_SAFE_INTEGER,
  });
}

function pointersIn(space: Pick<Space, 'get'>): BucketPointer[] {
  const pointers: BucketPointer[] = [];
  for (;;) {
    const pointer = decode<BucketPointer>(space.get(`shard/${pointers.length}`));
    if (pointer === undefined) return pointers;
    pointers.push(pointer);
  }
}

const draftsFrom = (space: Pick<Space, 'get'>, shard: number, revision: number): Draft[] =>
  decode<Draft[]>(space.get(`drafts/${shard}`))?.filter((draft) => draft.revision >= revision) ?? [];

/** `nodes` has only the given members. */
export function bucketEntries(space: Pick<Space, 'get'>, members: readonly string[]): BucketEntries {
  const nodes = new Map<string, BucketNode>();
  for (const id of members) {
    const node = decode<BucketNode>(space.get(`node/${id}`));
    if (node !== undefined) nodes.set(id, node);
  }
  const pointers = pointersIn(space);
  return {
    claim: decode(space.get('claim')),
    pointers,
    drafts: pointers.map((_, shard) => draftsFrom(space, shard, 0)),
    sweep: decode(space.get('sweep')),
    nodes,
    swept: decode<number>(space.get('swept')) ?? 0,
  };
}

/** Returns whether the change took effect. */
export function applyBucketChange(space: Space, table: ShardTable, change: BucketChange): boolean {
  switch (change.type) {
    case 'pointer': {
      const { shard, epoch, pointer } = change;
      const isNext = decode<BucketPointer>(space.get(`shard/${shard}`))?.revision === pointer.revision - 1;
      if (!isNext || table.shards[shard]?.epoch !== epoch) return false;
      put(space, `shard/${shard}`, pointer);
      put(space, `drafts/${shard}`, draftsFrom(space, shard, pointer.revision));
      return true;
    }
    case 'draft': {
      const { shard, draft } = change;
      const drafts = draftsFrom(space, shard, 0);
      if (drafts.filter(({ revision }) => revision === draft.revision).length >= draftsMax) return false;
      put(space, `drafts/${shard}`, [...drafts, draft]);
      return true;
    }
    case 'claim':
      return applyClaim(space, table, change);
    case 'node':
      if (change.node === undefined) space.delete(`node/${change.nodeId}`);
      else put(space, `node/${change.nodeId}`, change.node);
      return true;
    case 'conflict': {
      const claim = decode<BucketClaim>(space.get('claim'));
      if (claim?.revision !== change.revision) return false;
      put(space, 'claim', { ...claim, hasConflict: true });
      return true;
    }
    case 'planSweep': {
      const pointers = pointersIn(space).map(({ revision, manifest }) => ({ revision, manifest }));
      put(space, 'sweep', { atMs: change.atMs, pointers });
      return true;
    }
    case 'swept':
      space.delete('sweep');
      put(space, 'swept', change.swept);
      return true;
  }
}

function applyClaim(
  space: Space,
  table: ShardTable,
  change: Extract<BucketChange, { type: 'claim' }>,
): boolean {
  const before = pointersIn(space);
  const { claim, pointers = before.map((one) => ({ ...one, revision: one.revision + 1 })) } = change;
  const isNext = (decode<BucketClaim>(space.get('claim'))?.revision ?? 0) === claim.revision - 1;
  const areNewer = pointers.every(({ revision }, shard) => revision > (before[shard]?.revision ?? 0));
  if (!isNext || !areNewer || pointers.length !== table.shards.length) return false;
  put(space, 'claim', claim);
  // A new claim of the bucket may use objects that the plan counts as garbage.
  if (change.pointers !== undefined) space.delete('sweep');
  for (const [shard, pointer] of pointers.entries()) {
    put(space, `shard/${shard}`, pointer);
    put(space, `drafts/${shard}`, draftsFrom(space, shard, pointer.revision + 1));
  }
  return true;
}

/** Both halves of each shard go on with its manifest. */
export function splitBucketPointers(space: Space): void {
  const pointers = pointersIn(space);
  for (const [shard, pointer] of [...pointers, ...pointers].entries())
    put(space, `shard/${shard}`, { ...pointer, bytes: Math.ceil(pointer.bytes / 2) });
}
