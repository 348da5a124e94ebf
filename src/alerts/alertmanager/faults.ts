/** An exception in one route, group, silence or rule must hurt only that one, so it is reported and not thrown. */

/** `failure` says what failed and what follows from that. It is the same text each time. */
export type OnFault = (failure: string, error: unknown) => void;

/** For callers that serve one request, which may fail as a whole. */
export const rethrow: OnFault = (_, error) => {
  throw error;
};
