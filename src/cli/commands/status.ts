/** `torchring status`, short for `torchring cluster status`. */
import type { Command } from 'commander';
import type { Cli } from '../command.ts';
import { registerView } from './cluster/command.ts';

export function register(program: Command, cli: Cli): void {
  registerView(program, 'status', cli);
}
