export { openExporter } from './exporters.ts';
