export { exploreCall, handleExploreCall } from './explore.ts';
export type { Change, ChangesView, EmptyReason, ExploreSpec } from './types.ts';
