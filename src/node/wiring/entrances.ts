/** The entrances of the control thread, apart from that of queries. docs/design/admission.md gives the reasons for their sizes. */
import {
  type Clock,
  type DelayLimits,
  DelayWindow,
  Entrance,
  type Logger,
  overloadReporter,
  type Registry,
  type WorkKind,
} from '../../lib/base/index.ts';
import { type RequestEntrances, requestCost } from '../../server/api/index.ts';
import { bodyMemory } from '../body_memory.ts';
import type { MemoryAccount } from '../memory_account.ts';
import type { WorkerSettings } from '../worker/start_worker.ts';

export interface Entrances extends RequestEntrances {
  /** In uncompressed bytes. */
  readonly writes: Entrance;
}

const mebibyte = 2 ** 20;
const lateMs = 2_000;

export function createEntrances(
  { layout }: Pick<WorkerSettings, 'layout'>,
  deps: { readonly clock: Clock; readonly log: Logger; readonly registry: Registry },
  account?: MemoryAccount,
): Entrances {
  const { clock } = deps;
  const memory = bodyMemory(account);
  const window = (targetMs: number, min: number): DelayLimits => ({
    targetMs,
    min,
    max: Math.min(16 * min, memory.bodyBytesMax / 16),
  });
  const timed = (kind: WorkKind, targetMs: number, min: number): Entrance =>
    new Entrance({
      clock,
      capacity: new DelayWindow({ ...window(targetMs, min), lateMs }),
      observer: overloadReporter(kind, deps),
    });
  /** For work that lasts until its client has read the response. A slow client loses its place, so that it blocks no other. */
  const streamed = (kind: WorkKind, targetMs: number, min: number): Entrance =>
    new Entrance({
      clock,
      capacity: new DelayWindow(window(targetMs, min)),
      observer: overloadReporter(kind, deps),
      stalledMs: (cost) => lateMs * Math.max(1, cost / min),
    });
  const workers = Math.max(1, layout.workers);
  return {
    bodyBytesMax: memory.bodyBytesMax,
    uploads: new Entrance({ clock, capacity: memory, observer: overloadReporter('uploads', deps) }),
    unretriedUploads: new Entrance({ clock, capacity: memory, observer: overloadReporter('uploads', deps) }),
    responses: new Entrance({ clock, capacity: memory }),
    reserveResponse:
      account &&
      ((bytes) => {
        account.ledger.addHeld(bytes);
        return () => account.ledger.addHeld(-bytes);
      }),
    mustQueriesGiveWay: () => account?.mustQueriesGiveWay === true,
    alerts: timed('alerts', 500, mebibyte),
    pushes: timed('pushes', 300, mebibyte / 4),
    writes: timed('writes', 300, 4 * mebibyte * workers),
    federations: streamed('federations', 500, 4 * requestCost),
    transfers: streamed('transfers', 100, 16 * mebibyte),
  };
}
