export { exporters } from './catalog.ts';
export type { FlagSpec } from './flags.ts';
export { allFlags, runExporter } from './run.ts';
