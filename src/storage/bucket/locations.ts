/**
 * Decides whether all members use one bucket. A copy has the same claim, and one bucket can have several addresses, so
 * members with different addresses each write a marker. They share the bucket if each has read the other's: copying
 * carries markers in one direction only.
 */
import type { BucketPlace } from '../../cluster/index.ts';
import { s3Endpoint } from '../objects/index.ts';
import type { BucketState } from '../shards/index.ts';
import type { BucketParts, BucketSettings } from './parts.ts';

type Self = Pick<BucketParts, 'settings' | 'view'>;

function addressOf({ location, s3 }: BucketSettings): string {
  const plain = (text: string): string => text.replace(/\/+$/, '');
  const endpoint = location.startsWith('s3:') ? URL.parse(s3Endpoint(s3.endpoint) ?? '') : null;
  return plain(endpoint ? `${plain(location)} at ${endpoint.origin}${endpoint.pathname}` : location);
}

/** Undefined until this node's present address is committed. */
export function ownPlace({ settings, view }: Self, { nodes }: BucketState): BucketPlace | undefined {
  const place = nodes.get(view.self)?.place;
  return place?.address === addressOf(settings) ? place : undefined;
}

/** The members that might not see what this node writes. */
function membersElsewhere(self: Self, state: BucketState): { id: string; place: BucketPlace }[] {
  const [address, own] = [addressOf(self.settings), ownPlace(self, state)];
  return [...state.nodes].flatMap(([id, { place }]) => {
    if (place === undefined || place.address === address) return [];
    return own?.markersRead.includes(place.marker) && place.markersRead.includes(own.marker)
      ? []
      : { id, place };
  });
}

export function locationMismatch(self: Self, state: BucketState): string | undefined {
  const others = membersElsewhere(self, state);
  if (others.length === 0) return undefined;
  const clauses = Array.from(
    Map.groupBy(others, ({ place }) => place.address),
    ([address, some]) => `${address} on ${some.map(({ id }) => id).join(', ')}`,
  );
  return `--storage.bucket.url is ${addressOf(self.settings)} here, but ${clauses.join(' and ')}, and the nodes have not read each other's objects`;
}

/** Also false while a member that has restarted is still to announce its location. */
export const hasOneLocation = (self: Self, state: BucketState): boolean =>
  membersElsewhere(self, state).length === 0 &&
  [...state.starts].every(([id, startMs]) => (state.nodes.get(id)?.startedAtMs ?? startMs) === startMs);

export class Markers {
  readonly #parts: BucketParts;
  readonly #read = new Set<string>();

  constructor(parts: BucketParts) {
    this.#parts = parts;
  }

  /** What this node announces. Its marker, and those it has read, last as long as its address. */
  place(state: BucketState): BucketPlace {
    const { settings, view, clock } = this.#parts;
    const own = ownPlace(this.#parts, state);
    const markers = [...state.nodes.values()].flatMap(({ place }) => place?.marker ?? []);
    return {
      address: addressOf(settings),
      marker: own?.marker ?? `markers/${encodeURIComponent(view.self)}-${clock.nowMs()}`,
      markersRead: markers.filter((one) => this.#read.has(one) || own?.markersRead.includes(one)),
    };
  }

  /** Writes this node's marker, and looks for those of the members at other addresses. */
  async exchange(state: BucketState): Promise<void> {
    const { client } = this.#parts.objects;
    const [own, others] = [ownPlace(this.#parts, state), membersElsewhere(this.#parts, state)];
    if (own === undefined) return;
    // Checked each time, because a repeated copy may delete what its source lacks.
    if ((await client.get(own.marker, 'bulk')) === undefined)
      await client.put(own.marker, Buffer.from(own.address));
    for (const { marker } of others.map(({ place }) => place))
      if (!this.#read.has(marker) && (await client.get(marker, 'bulk')) !== undefined) this.#read.add(marker);
  }
}
