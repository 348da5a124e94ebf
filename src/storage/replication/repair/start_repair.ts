/** Starts a worker's handling of damaged data, full disks and replicas that differ. */
import { CodedError, errorText, type Timer } from '../../../lib/base/index.ts';
import type { Thread } from '../../../lib/calls/index.ts';
import type { AntiEntropy } from '../reconciliation/anti_entropy.ts';
import { UnlistedStart } from '../unlisted_start.ts';
import { DiskWatch } from './disk_watch.ts';
import { LossTracker } from './loss_tracker.ts';
import { Scrubber, type ScrubberDeps } from './scrubber.ts';

const tickMs = 1_000;

interface Deps extends Omit<ScrubberDeps, 'signal'> {
  readonly antiEntropy: AntiEntropy;
  readonly control: Thread;
}

export interface Repair {
  readonly losses: LossTracker;
  readonly scrubber: Scrubber;
  readonly unlisted: UnlistedStart;
  stop(): void;
}

export function startRepair(
  workerIndex: number,
  { minFreeBytes = 0 }: { readonly minFreeBytes?: number },
  deps: Deps,
): Repair {
  const { hosted, view, clock, log } = deps;
  const stopped = new AbortController();
  const { signal } = stopped;
  const timers = new Map<string, Timer>();
  const repeat = (task: string, run: () => Promise<void>): void => {
    const failed = (error: unknown): void =>
      log.debug({ task, err: errorText(error) }, 'A disk check failed; retrying');
    const again = (): void => repeat(task, run);
    void run()
      .catch(failed)
      .then(() => signal.aborted || timers.set(task, clock.after(tickMs, again)));
  };
  const losses = new LossTracker(hosted, { ...deps, signal });
  const scrubber = new Scrubber({ ...deps, signal });
  const unlisted = new UnlistedStart(view, hosted.pastChanges);
  const watch = new DiskWatch(hosted.damage.stores, { ...deps, workerIndex, minFreeBytes });
  repeat('anti-entropy', () => deps.antiEntropy.tick());
  repeat('unlisted', async () => unlisted.tick(clock.nowMs()));
  repeat('scrub', () => scrubber.tick());
  // The control thread is ready for this message once it has sent the members.
  repeat('space', () => watch.measure().finally(() => (view.live.length > 0 ? watch.tell() : undefined)));
  repeat('quarantine', () => losses.syncGaps());
  const stop = (): void => {
    stopped.abort(new CodedError('canceled', 'the worker is stopping'));
    for (const timer of timers.values()) timer.cancel();
  };
  return { losses, scrubber, unlisted, stop };
}
