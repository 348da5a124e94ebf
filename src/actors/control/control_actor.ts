/** Receives the workers' calls to the control thread. Mailbox: 8192 messages, since every worker sends here. */
import type { CallHandlers } from '../../lib/calls/index.ts';
import type { KnownGap, Split } from '../../lib/model/index.ts';
import type { ActorProps } from '../../lib/runtime/index.ts';
import type { ControlMessage } from '../../storage/shards/index.ts';

interface Deps {
  readonly calls: CallHandlers;
  readonly onSplits: (splits: readonly Split[]) => void;
  readonly onGap: (gap: KnownGap) => void;
}

export function controlProps({ calls, onSplits, onGap }: Deps): ActorProps<ControlMessage> {
  const receive = (message: ControlMessage): void => {
    if (message.type === 'storedSplits') onSplits(message.splits);
    else if (message.type === 'gapFound') onGap(message.gap);
    else calls.receive(message);
  };
  return { kind: 'control', create: () => ({ receive }), mailboxMax: 8192 };
}
