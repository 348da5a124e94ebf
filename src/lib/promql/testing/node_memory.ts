/** A node's memory for tests of reads: `hasRoom` decides, and the totals are visible. */
import type { NodeMemory } from '../reservation.ts';

interface FakeNodeMemory extends NodeMemory {
  pendingBytes: number;
  heldBytes: number;
  peakBytes: number;
}

export function fakeNodeMemory(hasRoom: (bytes: number, isEssential: boolean) => boolean): FakeNodeMemory {
  const memory: FakeNodeMemory = {
    pendingBytes: 0,
    heldBytes: 0,
    peakBytes: 0,
    addPending(bytes) {
      memory.pendingBytes += bytes;
    },
    addHeld(bytes) {
      memory.heldBytes += bytes;
      memory.peakBytes = Math.max(memory.peakBytes, memory.heldBytes);
    },
    refusal: (bytes, user) => (hasRoom(bytes, user !== 'query') ? undefined : 'full'),
  };
  return memory;
}
