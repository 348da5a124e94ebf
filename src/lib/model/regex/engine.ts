/** The RE2 engine, loaded at its first use: a node whose patterns are no more than literals and wildcards goes without. */
import { createRequire } from 'node:module';

type Engine = typeof import('re2js').RE2JS;

let engine: Engine | undefined;

export function re2(): Engine {
  engine ??= (createRequire(import.meta.url)('re2js') as typeof import('re2js')).RE2JS;
  return engine;
}
