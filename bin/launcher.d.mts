/** What of launcher.mjs is of use to TypeScript. */

/** With which Node runs a node. */
export declare const nodeFlags: readonly string[];

/** Names the process that a node must not outlive, for its child's environment. */
export declare const parentVariable: string;

/** The number of workers of a node without `--workers`. */
export declare function defaultWorkers(nodesOnMachine?: number, cores?: number, quotaCores?: number): number;
