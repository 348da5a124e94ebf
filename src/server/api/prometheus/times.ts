/** The default time range of a request: the earliest and latest times that a Date can hold. */
export const minTimeMs = -8_640_000_000_000_000;
export const maxTimeMs = 8_640_000_000_000_000;
