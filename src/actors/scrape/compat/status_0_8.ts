/** A peer of release 0.8.0 sends a target's HTTP status only in this text. */
export const statusFrom0_8 = (message: string): number | undefined =>
  Number(/^server returned HTTP status (\d+)/.exec(message)?.[1]) || undefined;
