/** Commander's suggestions for misspelled names, in the cases that it does not cover by itself. */
import { Command } from 'commander';

/** Commander has these methods, but does not declare them. Each ends the command with an error that suggests similar names. */
interface Refusals {
  unknownOption(this: Command, flag: string): void;
  unknownCommand(this: Command): void;
}

const refusals = Command.prototype as unknown as Refusals;

/** Refuses the command's first argument. */
export const refuseSubcommand = (command: Command): void => refusals.unknownCommand.call(command);

export class SuggestingCommand extends Command {
  override createCommand(name?: string): Command {
    return new SuggestingCommand(name);
  }

  /** Commander would compare the value of `--name=value` too, and find nothing similar. */
  unknownOption(word: string): void {
    const flag = word.replace(/=.*/s, '');
    const takers = this.commands.filter(({ options }) => options.some(({ long }) => long === flag));
    if (takers.length > 0)
      this.error(
        `error: unknown option '${flag}'; it belongs after a subcommand: ${takers.map((one) => one.name()).join(', ')}`,
      );
    refusals.unknownOption.call(this, flag);
  }
}
