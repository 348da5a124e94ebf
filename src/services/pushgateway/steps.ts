/** The Pushgateway shares the control thread with Raft and gossip, so its long loops are generators that can be paused. */
import { type Clock, Pace } from '../../lib/base/index.ts';

export type Steps<Result = void> = Generator<void, Result, void>;

const neverAborted = new AbortController().signal;

export const newPace = (clock: Clock): Pace => new Pace(clock, neverAborted);

export async function runSteps<Result>(pace: Pace, steps: Steps<Result>): Promise<Result> {
  for (;;) {
    if (pace.due) await pace.pause();
    const step = steps.next();
    if (step.done) return step.value;
  }
}
