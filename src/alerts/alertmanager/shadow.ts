/**
 * A notification that a node with `--shadow` did not send is logged like a delivered one, so that grouping and repeats
 * behave as they would. Its receiver data marks it, and a node without the flag disregards it.
 */
interface WithReceiverData {
  readonly receiverData?: Readonly<Record<string, string>>;
}

const mark = 'torchring_shadow';

export function markShadow({ receiverData = {} }: { readonly receiverData?: Record<string, string> }): void {
  receiverData[mark] = 'true';
}

export const isShadowed = (sent: WithReceiverData | undefined): boolean =>
  sent?.receiverData?.[mark] !== undefined;
