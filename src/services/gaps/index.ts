export { GapKeeper } from './gap_keeper.ts';
