/** The Pushgateway shares the control thread with Raft and gossip, so its long loops are generators that can be paused. */
import { type Clock, Pace } from '../../lib/base/index.ts';

export type Steps<Result = void> = Generator<void, Result, void>;

const neverAborted = new AbortController().signal;

export const newPace = (clock: Clock): Pace => new Pace(clock, neverAborted);
