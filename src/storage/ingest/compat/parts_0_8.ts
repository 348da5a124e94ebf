/** An entry of release 0.8.0 subtracts this wait from the delay that its admission measures. Without it, the delay would be NaN. */
export const tallyFields08 = { lingeredMs: 0 } as const;
