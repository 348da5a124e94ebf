/** What `release/compare.ts` needs of a load. */

/** The measured phases of each build. */
export const phases = 7;

export interface Measure {
  /** Lower is better. */
  readonly unit: string;
  /** The smallest change that counts, if it is not 5 %. */
  readonly floor?: number;
}

/**
 * All phases see the same processes, so they do not show how much the resident size under load depends on when the
 * collector happened to grow each heap. Two runs of one build differ by up to about this much.
 */
export const memoryUnderLoad: Measure = { unit: 'MB', floor: 0.2 };

/** Where one build runs. The scope ends its processes. */
export interface Place {
  readonly program: string;
  readonly directory: string;
  readonly scope: AsyncDisposableStack;
}

/** One build under the load. */
export interface Contender {
  /** Resolves with a value for each measure. The warm-up has the first indexes. */
  phase(index: number): Promise<Readonly<Record<string, number>>>;
  /** Rejects if work is missing. Otherwise describes it; builds are compared only if their descriptions are equal. */
  work(): Promise<string>;
}

export interface Load {
  readonly measures: Readonly<Record<string, Measure>>;
  readonly warmUpPhases: number;
  /** Timers drive the load, so no build can wait for its turn. All run each phase at once. */
  readonly isSimultaneous?: boolean;
  /** Makes what the builds share, and resolves with a function that starts one. 1 is the full `scale`. */
  prepare(scale: number, scope: AsyncDisposableStack): Promise<(place: Place) => Promise<Contender>>;
}
