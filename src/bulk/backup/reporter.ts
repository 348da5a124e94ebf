/** Progress and messages of a long operation. */
export interface Reporter {
  /** `done` of `total`, in units of about equal work. */
  readonly progress: (done: number, total: number) => void;
  readonly warn: (message: string) => void;
}
