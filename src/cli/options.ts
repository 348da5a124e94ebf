/** Options and argument parsers for use by any command. */
import { type Command, InvalidArgumentError } from 'commander';
import type { QueriedNode } from './client/api_client.ts';
import { secretFileOption } from './client/signing_keys.ts';

export const basePortDefault = 9090;

export const urlOption: readonly [string, string, string] = [
  '--url <url>',
  'HTTP address of any node, or several separated by commas.',
  process.env['TORCHRING_URL'] || `http://localhost:${basePortDefault}`,
] as const;

/** Its name is promtool's. */
export const httpConfigOption = [
  '--http.config.file <path>',
  'HTTP client configuration file (credentials and TLS), as for promtool.',
] as const;

/** Adds a subcommand that sends requests to a node. */
export function addNodeCommand(parent: Command, name: string, description: string): Command {
  const command = parent
    .command(name)
    .description(description)
    .option(...urlOption)
    .option(...httpConfigOption);
  return parent.name() === 'cluster' ? command.option(...secretFileOption) : command;
}

export interface QueriedNodeValues {
  readonly url: string;
  readonly 'http.config.file'?: string;
  readonly 'cluster.secretFile'?: string;
}

export function queriedNode(values: QueriedNodeValues): QueriedNode {
  return {
    url: values.url,
    httpConfigFile: values['http.config.file'],
    secretFile: values['cluster.secretFile'],
  };
}

export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^[0-9]+$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}

export function addNames(text: string, before: readonly string[]): readonly string[] {
  return [...before, ...text.split(',').filter((name) => name !== '')];
}
