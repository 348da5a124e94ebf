/** The field `takeover` of `/api/v1/cluster`. Times are in RFC 3339. */

export interface TakeoverSourceView {
  readonly url: string;
  /** As the responding node finds it. `unknown` has never responded as Prometheus, and `silent` has ceased to. */
  readonly state: 'unknown' | 'answering' | 'silent' | 'torchring';
  readonly error: string | null;
  /** All series are imported up to this time. Pushed series are usually imported further. */
  readonly followedUntil: string | null;
  /** Every sample that the server had accepted by this time is imported, also those that came late. */
  readonly checkedUntil: string | null;
  /** The history before this time is not imported yet. */
  readonly missingUntil: string | null;
}

export interface TakeoverView {
  /** Rules run in the last three. */
  readonly phase: 'importing' | 'waiting' | 'incomplete' | 'following' | 'done';
  readonly summary: string;
  /** How much of the history has been imported. */
  readonly percent: number | null;
  readonly secondsLeft: number | null;
  readonly takenOverAt: string | null;
  /** What an operator has to mend before the cluster takes over by itself. */
  readonly waitsFor: readonly string[];
  /** Why the import fails at present. */
  readonly error: string | null;
  readonly sources: readonly TakeoverSourceView[];
}
