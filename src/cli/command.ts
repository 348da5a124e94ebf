/** The contract between the command line and the files in commands/. */
import type { Command } from 'commander';
import type { EarlyWorkers } from '../node/index.ts';

export interface CliOutput {
  readonly out: (text: string) => void;
  readonly error: (text: string) => void;
}

/** The exit code for an invalid command line or invalid settings. */
export const usageExitCode = 2;

export interface Cli extends CliOutput {
  readonly setExitCode: (code: number) => void;
  /** Worker threads started ahead of a node, so that they load in parallel with it. */
  readonly workers: EarlyWorkers;
}

export interface CommandModule {
  /** Adds the command, its options and its action to the program. */
  readonly register: (program: Command, cli: Cli) => void;
}
